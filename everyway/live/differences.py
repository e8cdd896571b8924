"""Collects the ways in which the actors of a search have differed from real processes, and what they have relied on."""

import mmap
from collections.abc import Iterable
from enum import IntEnum, auto

MAX_TEXT_BYTES = 1024


class Difference(IntEnum):
    """A condition under which a real process may behave in a way that the search does not try."""

    HASH = auto()
    SET_ORDER = auto()
    SHARED_ID = auto()
    RECEIVED_ID = auto()
    FORK_ERROR = auto()
    HOST_NAME = auto()
    RANDOM_CHOICE = auto()
    UNFINISHED_WORK = auto()
    LATE_DAEMON = auto()
    EXIT_HANDLER = auto()
    APPLICATION_AS_FAKE = auto()
    ROW_ORDER = auto()
    TIED_TIMESTAMPS = auto()
    INTERPRETER = auto()
    # The others have no text. They tell the audit what is worth varying.
    READS_TIME = auto()
    DRAWS_NUMBERS = auto()
    MERGED_SCRIPT = auto()
    UNMERGED_SCRIPT = auto()
    FILE_LOCK = auto()
    USES_SET = auto()


SKIPS_WORK = (Difference.UNFINISHED_WORK, Difference.APPLICATION_AS_FAKE, Difference.ROW_ORDER)
"""With these, the search is known to leave out requests or races of the code, so it cannot pass."""
NEEDS_INTERPRETERS = (Difference.HASH, Difference.SET_ORDER, Difference.SHARED_ID)
"""These name a risk that only the sample in new interpreters tests."""
MAY_HIDE_BUG = (
    *NEEDS_INTERPRETERS,
    Difference.RANDOM_CHOICE,
    Difference.LATE_DAEMON,
    Difference.EXIT_HANDLER,
    Difference.INTERPRETER,
)
"""These are named after a pass."""
MAY_CAUSE_FAILURE = (
    Difference.SHARED_ID,
    Difference.RECEIVED_ID,
    Difference.FORK_ERROR,
    Difference.HOST_NAME,
    Difference.UNFINISHED_WORK,
    Difference.EXIT_HANDLER,
    Difference.TIED_TIMESTAMPS,
    Difference.INTERPRETER,
)
"""These are named with a counterexample in which they occur."""


class Differences:
    """The first occurrence of each difference. All processes that are forked after its creation share it.

    Each has a slot of one byte that says whether it has occurred, and a text that is padded with zeros.
    """

    def __init__(self) -> None:
        self._slots = mmap.mmap(-1, (max(Difference) + 1) * MAX_TEXT_BYTES)

    def __contains__(self, difference: Difference) -> bool:
        return bool(self._slots[difference * MAX_TEXT_BYTES])

    def note(self, difference: Difference, text: str = "") -> None:
        """Note an occurrence. The text says where it was and what to do, without a final full stop."""
        if difference not in self:
            content = b"\1" + text.encode(errors="replace")
            self._slots[_slot(difference)] = content[:MAX_TEXT_BYTES].ljust(MAX_TEXT_BYTES, b"\0")

    def forget(self, differences: Iterable[Difference]) -> None:
        """Forget some, so that a later schedule can note its own."""
        for difference in differences:
            self._slots[difference * MAX_TEXT_BYTES] = 0

    def describe(self, differences: Iterable[Difference]) -> tuple[str, ...]:
        """Return the texts of those that have occurred."""
        slots = [self._slots[_slot(difference)] for difference in differences if difference in self]
        return tuple(slot[1:].rstrip(b"\0").decode(errors="replace") for slot in slots)


def describe_choice(actor: str, place: str) -> str:
    """Return the text for ``Difference.RANDOM_CHOICE``."""
    return (
        f"{actor} makes a random choice {place}. The search follows one sequence of random numbers, and only a "
        f"sample of others. To cover a rare outcome, force it in the test"
    )


def _slot(difference: Difference) -> slice:
    return slice(difference * MAX_TEXT_BYTES, (difference + 1) * MAX_TEXT_BYTES)
