"""The result of an attempt to prove one promise."""

from enum import Enum
from typing import Any, Literal

from attrs import field, frozen

from .trusted.paths import TOO_MANY_PATHS, Line
from .trusted.translation.declarations import Range

Obstacle = Literal[
    "",  # none: the promise is proved
    "interrupt",
    "unreadable",  # the interpreter refuses a line
    "reachable",  # a run of the translation breaks a goal
    "no lemmas",  # the search found none that exclude a step
    "memory",  # the search reached the memory limit
    "undecided",  # the lemmas of small sizes failed the final check
    "unchecked",  # an operation that is not modelled may raise
    "audit",  # the translation differs from the real code
    "raises",  # the real code raises an exception that the translation lacks
    "vacuous",  # the promise could not have failed
    "uncompared",  # the audit could not run a line
]


class Subject(Enum):
    """What was not shown."""

    PROMISE = "promise"
    HINT = "hint"
    EXCEPTION = "exception"
    LEMMA = "lemma"


@frozen
class Attempt:
    """The result for one promise. ``obstacle`` is empty if and only if it is proved."""

    obstacle: Obstacle = "interrupt"
    reason: str = "The proof was interrupted."
    source: str = ""
    """The line that could not be read or compared."""
    subject: Subject = Subject.PROMISE
    ranges: tuple[Range, ...] = ()
    restriction: str = ""
    """A condition on the parameters, besides their ranges, without which ``nodes()`` fails."""
    rejects_parameters: bool = False
    """Whether ``nodes()`` may also fail for other parameters, in an operation that is not modelled."""
    unmodelled: tuple[str, ...] = ()
    """What the translation replaced by arbitrary values."""
    unchecked: tuple[Line, ...] = ()
    """The lines that may raise because the prover has lost track of a value. The theorem is conditional on them."""
    unlisted: tuple[str, ...] = ()
    """The safety promises that the protocol lists only for other parameters."""
    hints_read_history: bool = False
    """Whether a hint speaks of all messages that were ever sent, which a check keeps only with an observer."""
    lemmas: tuple[str, ...] = ()
    entry: Any = None
    """The lemmas as they are saved."""
    is_repeated: bool = False
    """Whether saved lemmas sufficed."""
    memory_setting: str = field(default="--memory", kw_only=True)
    """The limit to raise if the obstacle is "memory"."""
    has_timed_out: bool = False
    """Whether the time limit has ended a query, which may be the only cause of the obstacle."""
    compared_lines: int = 0
    action: str = ""
    step: tuple[tuple[str, str, str], ...] = ()
    """The step that was not excluded: each field, with its values before and after."""
    is_initial: bool = False
    """Whether ``step`` is an initial state."""
    omits_nodes: bool = False
    """Whether the step's instance has more nodes than ``step`` shows."""
    parameters: tuple[tuple[str, int], ...] = ()
    """The parameters in that step, if they deserve a check."""

    @property
    def suggests_exception(self) -> bool:
        """Whether an operation that raises may explain the failure.

        Lemmas also serve to exclude exceptions, and an index into a constant table takes one path for each item.
        """
        return (
            self.subject in (Subject.EXCEPTION, Subject.LEMMA)
            or self.obstacle in ("no lemmas", "uncompared")
            or TOO_MANY_PATHS in self.reason
        )

    def sizes_to_check(self) -> list[dict[str, int]]:
        """Return the step's parameters. If a field exceeds them all, also those with one raised above that field."""
        parameters = dict(self.parameters)
        if not parameters:
            return []
        numbers = [int(value) for _, *values in self.step for value in values if value.isdecimal()]
        largest = max(numbers, default=0)
        if any(value >= largest for value in parameters.values()):
            return [parameters]
        return [parameters, *(parameters | {name: largest + 1} for name in parameters)]
