"""The data types of a claim: a statement, the cases that decide it, and the expected result of each."""

from collections.abc import Callable
from enum import Enum
from typing import Any

from attrs import field, frozen

from everyway.invariants import Property
from everyway.language import Fairness, Faults, Network, Timeouts


class Ruling(Enum):
    """The judgement on a claim. The value is the text that users see."""

    TRUE = "true"
    FALSE = "false"
    POSSIBLE = "can happen"
    """The claim says that something can happen, and it can."""
    CONDITIONAL = "it depends"
    """True only under an assumption that the claim omits. It is checked with and without the assumption."""
    DEFINITION = "definition"
    """The claim is a definition. Where possible, the cases check that the model follows it."""
    UNCHECKED = "not checkable"
    """The claim cannot be checked. ``Claim.why`` gives the reason, and any cases check related facts."""


class Expected(Enum):
    """The expected result of a case. The value is the text that users see."""

    HOLDS = "holds"
    VIOLATED = "violated"
    REACHABLE = "reachable"
    UNREACHABLE = "unreachable"


@frozen
class Case:
    """One check: a model with its bounds, a property, and the expected result."""

    subject: Any
    """A protocol, or any system with ``initial()`` and ``steps(state)``."""
    property: Property
    expected: Expected
    when: str = ""
    """A short note on what distinguishes this case."""
    length: int | None = None
    """The expected number of steps of the counterexample or the witness; None if it does not matter."""
    faults: Faults = field(factory=Faults)
    timeouts: Timeouts | None = None
    network: Network | None = None
    fairness: Fairness | None = None
    is_slow: bool = False
    """Whether ``--quick`` skips it."""
    reduce: bool = False
    """Whether the search uses the reductions, as with ``--reduce``."""


@frozen
class Calculation:
    """A value that is computed from a model and compared with a closed form."""

    subject: Any
    """The model."""
    words: str
    """A description of the computed quantity."""
    compute: Callable[[Any, Callable[..., Any]], Any]
    """Computes the value, given the model and ``everyway.check``."""
    formula: Any
    """The expected value."""
    is_slow: bool = False


@frozen
class Claim:
    """A commonly taught claim, with its judgement and the cases that support it."""

    id: str
    """An id such as ``2pc.blocking``. The part before the dot names the system."""
    line: str
    """The location of a quotation of the claim. Empty for all built-in claims."""
    words: str
    """The text of that quotation. Empty for all built-in claims."""
    sentence: str
    """The claim, as it is commonly taught."""
    ruling: Ruling
    """Whether the claim is true."""
    why: str
    """The reason for the ruling, in a sentence or two."""
    cases: tuple[Case | Calculation, ...] = ()
    reference: str = ""
    """The paper that settles the claim, such as ``Lamport 2001, section 2.2``. Semicolons separate several."""

    @property
    def system(self) -> str:
        """The system that the claim is about."""
        return self.id.partition(".")[0]

    @property
    def cases_with_runs(self) -> list[Case]:
        """The cases that are expected to have a counterexample or a witness."""
        checks = [case for case in self.cases if isinstance(case, Case)]
        return [case for case in checks if case.expected in (Expected.VIOLATED, Expected.REACHABLE)]


def make_claim(
    id: str,
    sentence: str,
    ruling: Ruling,
    why: str,
    cases: tuple[Case | Calculation, ...] = (),
    reference: str = "",
) -> Claim:
    """Return a claim without a quotation."""
    return Claim(id, "", "", sentence, ruling, why, cases, reference)


def _case(expected: Expected) -> Callable[..., Case]:
    def make(
        subject: Any,
        prop: Property,
        when: str = "",
        *,
        length: int | None = None,
        slow: bool = False,
        reduce: bool = False,
        timeouts: str | None = None,
        network: str | None = None,
        fairness: str | None = None,
        **budgets: Any,
    ) -> Case:
        return Case(
            subject,
            prop,
            expected,
            when,
            length,
            Faults(**budgets),
            None if timeouts is None else Timeouts(timeouts),
            None if network is None else Network(network),
            None if fairness is None else Fairness.parsed(fairness),
            slow,
            reduce,
        )

    return make


holds = _case(Expected.HOLDS)
"""``holds(protocol, property, "note", crashes=1, ...)`` returns a case in which the property is expected to hold."""
violated = _case(Expected.VIOLATED)
"""Like ``holds``, for a property that is expected to be violated."""
reachable = _case(Expected.REACHABLE)
"""Like ``holds``, for a ``possible`` property that is expected to have a witness."""
unreachable = _case(Expected.UNREACHABLE)
"""Like ``holds``, for a ``possible`` property that is expected to have no witness."""
