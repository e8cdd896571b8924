"""What a search keeps fixed although it differs between real runs. The audit and saved schedules can change it."""

import re
from collections.abc import Sequence
from enum import StrEnum

from attrs import frozen

from everyway.language import UsageError

from .search.schedule import CLOCK
from .shim import MILLISECOND

MICROSECOND = MILLISECOND // 1000
TICKS = {MICROSECOND: "a microsecond", MILLISECOND: "a millisecond"}
"""The resolutions of timestamps in Python and PostgreSQL, and in Redis and most ids, with their names."""
PREFIX = f"{CLOCK} [variation]: "
"""Begins the first line of a saved schedule that has a variation."""
_SAVED = re.compile(
    r"seed (\d{1,3}), tick (1|1000) microseconds, merging (if alone|always|never)(?:, interpreters((?: [1-9])+))?"
)


class Merging(StrEnum):
    """When a Lua script is one step with its loading after ``NOSCRIPT``."""

    IF_ALONE = "if alone"
    """Unless its actor has another request pending, which would reach the server during the loading."""
    ALWAYS = "always"
    """As on a server that has the script already. Schedules that 0.4 saved assume this."""
    NEVER = "never"
    """Idle waits are separate steps too. Schedules that 0.3 saved assume this."""


@frozen
class Variation:
    """The defaults are those of the search."""

    merging: Merging = Merging.IF_ALONE
    seed: int = 0
    """Selects the random numbers of the actors and of their sessions."""
    tick: int = MICROSECOND
    """How many nanoseconds each step takes in a schedule that begins with ``TICK``."""
    shift: int = 0
    """Selects other values of PostgreSQL's sequences. A check may rely on these, so only ``serial/`` changes them."""
    delay: int = 0
    """How many nanoseconds later the schedule starts; also for ``serial/`` only."""
    order: tuple[str, ...] = ()
    """For ``serial/``: the actors in the order in which they start, each once the earlier ones can do no more."""
    interpreters: tuple[int, ...] = ()
    """The numbers of the new interpreters from which the actors are forked in turn, and then their restarts."""

    def list_names(self, *, ticks: bool) -> list[str]:
        """Return what a schedule with this variation varies, as the report names it."""
        kinds = {
            "clock": ticks,
            "scripts": self.merging is not Merging.IF_ALONE,
            "random numbers": self.seed,
            "interpreters": self.interpreters,
        }
        return [name for name, is_varied in kinds.items() if is_varied]

    def as_lines(self) -> list[str]:
        """Return what precedes the steps in a saved schedule."""
        if self == Variation():
            return []
        line = (
            f"{PREFIX}seed {self.seed}, tick {self.tick // MICROSECOND} microseconds, merging {self.merging}"
        )
        if self.interpreters:
            line += f", interpreters {' '.join(map(str, self.interpreters))}"
        return [line]


def split_variations(lines: Sequence[str]) -> tuple[list[Variation], Sequence[str]]:
    """Return the variations under which a schedule may have been saved, and its steps."""
    if not lines or not lines[0].startswith(PREFIX):
        return [Variation(merging) for merging in Merging], lines
    if (found := _SAVED.fullmatch(lines[0].removeprefix(PREFIX))) is None:
        raise UsageError(f"the schedule begins with an unknown variation: '{lines[0]}'. Save it again.")
    seed, tick, interpreters = int(found[1]), int(found[2]) * MICROSECOND, (found[4] or "").split()
    return [Variation(Merging(found[3]), seed, tick, interpreters=tuple(map(int, interpreters)))], lines[1:]
