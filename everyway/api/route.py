"""Chooses between a single check and the automatic search, for ``everyway check`` and the assertions alike.

Only a budget of 0 means "no faults". Without a budget, no other option can turn a bug that needs a fault into a pass.
"""

from __future__ import annotations

import math
from collections.abc import Mapping
from enum import Enum, auto
from typing import TYPE_CHECKING, Any, cast

from everyway.explorer import CheckOptions, Outcome
from everyway.explorer.check import Properties
from everyway.invariants.machinery.property import PropertyKind
from everyway.language import Model, Protocol
lazy from everyway.explorer.automatic.frontier.checks.work import DEFAULT_WORK

from .frontier import ClimbOptions, climb
from .report import Report

if TYPE_CHECKING:
    from everyway.explorer.automatic.frontier.frontier import Frontier

SEARCH_KEYWORDS = (
    CheckOptions.__annotations__.keys()
    - ClimbOptions.__annotations__.keys()
    - {"max_seconds", "stop_when_decided", "strict"}
)
"""The keywords of an assertion that only a single check can follow, such as ``max_states`` and ``engine``."""
MIN_SECONDS = 1e-3
"""The time limit of an automatic search for which no time is left. It ends undecided."""


class Route(Enum):
    """The searches that lead to a verdict. The result is that of the last one which has run."""

    SINGLE = auto()
    """One check, with only the faults that are named."""
    AUTOMATIC = auto()
    SINGLE_FIRST = auto()
    """One check without faults, which follows the search options, and then the automatic search."""

    @property
    def has_preliminary_check(self) -> bool:
        """Whether the automatic search may follow the single check, and then meets the obligations of a pass."""
        return self is Route.SINGLE_FIRST

    def ends_with(self, report: Report) -> bool:
        """Return whether the single check is the last search: on ``SINGLE_FIRST``, after a bug or at a limit.

        A fault may still reach a goal that it has missed, or use a part that seems dead.
        """
        if not self.has_preliminary_check or not report.verdicts:
            return True
        failed = [one for one in report.verdicts if one.outcome is not Outcome.HOLDS]
        if failed and (report.stopped_by or not report.is_complete):
            return True
        return any(
            one.outcome is Outcome.VIOLATED and one.property.kind is not PropertyKind.POSSIBLE
            for one in failed
        )


def choose_route(
    model: object, *, has_budget: bool, has_search_option: bool, is_assertion: bool = False
) -> Route:
    """Return the route for a model. An assertion takes that of ``check --quick``, wherever that applies."""
    if has_budget or not isinstance(model, Model):
        return Route.SINGLE
    if isinstance(model, Protocol):
        return Route.SINGLE_FIRST if has_search_option else Route.AUTOMATIC
    # Shared variables have no faults that a single check could omit.
    return Route.AUTOMATIC if is_assertion and not has_search_option else Route.SINGLE


def search_quickly(
    model: Model, properties: Properties, seconds: float | None, options: ClimbOptions
) -> Frontier:
    """Run the search of ``check --quick``, with a time limit unless ``seconds`` is None.

    It runs in this process, because tests often run in parallel themselves. The result does not depend on that.
    """
    return climb(
        model,
        properties,
        within=math.inf if seconds is None else max(seconds, MIN_SECONDS),
        max_work=DEFAULT_WORK,
        stop_at_bug=True,
        quick=True,
        workers=1,
        **options,
    )


def climb_options(options: Mapping[str, Any]) -> ClimbOptions:
    """Return those options of a check that the automatic search takes too."""
    shared = {name: value for name, value in options.items() if name in ClimbOptions.__annotations__}
    return cast(ClimbOptions, shared)
