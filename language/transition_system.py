"""Transition systems: what the engines may ask of a ``System``, a ``Shared`` model or a user's plain system.

A plain system needs only ``initial`` and ``steps``, and its actions may be any values. This module supplies the
defaults for everything else; ``is_fault`` and ``is_repair`` in ``action.py`` do so for actions.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext
from typing import Any, Protocol

from everyway.inspection.places import member_place
from everyway.support.errors import ModelError, UsageError

from .action import is_fault, is_repair
from .assumption import Assumption
from .boundary import bound_of, boundary_of, bounded_copy
from .faults import Faults
from .finding import Finding
from .message import NodeId
from .model import Model, Parameter
from .node import Node
from .semantics.bound import Bound
from .semantics.time_mode import TimeMode
from .shared import Shared
from .system import System
from .time.rules import Timing

MIN_LOOKAHEAD_EXPANSIONS = 3_000
"""Number of worlds that a look-ahead may always expand: enough for its first path and for a retry cycle."""
LOOKAHEAD_EXPANSIONS_PER_STATE = 2
"""A state may be expanded once for livelocks, and once for retry cycles."""
LOOKAHEAD_STATES = 5_000
"""The size of a look-ahead that confirms, shrinks or explains a run."""


class TransitionSystem(Protocol):
    """A transition system with hashable states; the actions of a state must be distinct.

    It may also define ``promises()``, ``is_final(state)``, ``within_boundary(state)`` and ``fair(action)``.
    """

    def initial(self) -> Iterable[Any]:
        """Return the initial states."""
        ...

    def steps(self, state: Any) -> Iterable[tuple[Any, Any]]:
        """Return the enabled actions, each with its next state."""
        ...


def model_of(system: TransitionSystem) -> Any:
    """Return the object that the user wrote: the protocol of a ``System``, and any other system itself."""
    return system.protocol if isinstance(system, System) else system


def is_library_model(system: TransitionSystem) -> bool:
    """Return whether a model ships with everyway.

    That changes how results are presented, and skips the search for dead parts, which the library's tests run instead.
    """
    return type(model_of(system)).__module__.startswith("everyway.")


def initial_nodes(system: TransitionSystem) -> Mapping[NodeId, Node]:
    """Return the initial state of each node by name. Only a ``System`` has nodes."""
    return system.start if isinstance(system, System) else {}


def runs_code(system: TransitionSystem) -> bool:
    """Return whether some node runs production code, as those of ``everyway.code`` do."""
    return any(node._runs() for node in initial_nodes(system).values())


def fault_budgets(system: TransitionSystem) -> Faults:
    """Return the budgets of the faults that may strike. Only a ``System`` has any."""
    return system.faults if isinstance(system, System) else Faults()


def fault_assumptions(system: TransitionSystem) -> Iterable[Assumption]:
    """Return the assumptions about faults that the model declares. Only a ``System`` has any."""
    return system.protocol.assumes if isinstance(system, System) else ()


def time_mode_of(system: object) -> TimeMode:
    """Return how time restricts a check of a system. Only a ``System`` has clocks."""
    return system.time_mode if isinstance(system, System) else TimeMode.NONE


def time_bounds(system: TransitionSystem) -> Timing | None:
    """Return the time bounds that the model declares, unless a timeout mode replaces them."""
    return system.declared_timing if isinstance(system, System) else None


def parameters_of(system: TransitionSystem) -> Sequence[Parameter]:
    """Return the parameters of the model. A plain system declares none."""
    model = model_of(system)
    return type(model).parameters() if isinstance(model, Model) else ()


def has_parts(system: TransitionSystem) -> bool:
    """Return whether the states consist of nodes or variables, as the tables and the decision diagrams need."""
    return isinstance(system, (System, Shared))


def with_bound(system: TransitionSystem, bound: Bound) -> Any:
    """Return a system with another bound. It shares the results of the handlers.

    Raises ``UsageError`` for a plain system, whose states have no named parts.
    """
    if bound == bound_of(system):
        return system
    if isinstance(system, System):
        return system.replace(bound=bound)
    if isinstance(system, Shared):
        return bounded_copy(system, bound)
    raise UsageError(
        f"bound is for protocols and shared variables. Give {type(system).__name__} a method "
        "within_boundary(self, state) instead."
    )


@contextmanager
def recording_rules(system: TransitionSystem) -> Iterator[set[Finding]]:
    """Yield a set that, once the block has ended, holds the rules which the steps computed in it have applied."""
    cumulative = system.applied_rules if isinstance(system, System) else set()
    earlier, recorded = set(cumulative), set[Finding]()
    cumulative.clear()
    try:
        yield recorded
    finally:
        recorded.update(cumulative)
        cumulative.update(earlier)


class SearchedSystem:
    """Any transition system as a search sees it: its results are validated, and it ends at its boundary.

    Its methods raise ``ModelError`` if the system returns something malformed.
    """

    def __init__(self, system: TransitionSystem) -> None:
        self._system = system
        self.boundary: Callable[[Any], bool] | None = boundary_of(system)
        self.spent: Callable[[Any], Iterable[str]] = getattr(system, "spent", lambda _: ())
        """Returns the kinds of faults whose budget is used up in a state."""

    def initial(self) -> Iterator[Any]:
        """Yield the initial states."""
        for state in self._as_iterable(self._system.initial(), "initial"):
            check_hashable(state)
            yield state

    def is_pruned(self, state: Any) -> bool:
        """Return whether a state is outside the boundary, and so is visited but not expanded."""
        return self.boundary is not None and not self.boundary(state)

    def steps(self, state: Any) -> list[tuple[Any, Any]]:
        """Return the steps that a search takes from a state."""
        if self.is_pruned(state):
            return []
        steps = list(self._as_iterable(self._system.steps(state), "steps", state))
        for step in steps:
            if not isinstance(step, tuple) or len(step) != 2:
                raise ModelError(
                    f"steps({state}) returned {step!r}, but each step is a pair (action, next state)."
                )
        return steps

    def recovery_steps(self, state: Any, *, repairs: bool) -> list[tuple[Any, Any]]:
        """Return the steps to other states that a recovery may rely on: no faults, and repairs only if allowed."""
        return [
            (action, after)
            for action, after in self.steps(state)
            if after != state and not is_fault(action) and (repairs or not is_repair(action))
        ]

    def _as_iterable(self, answer: Any, method: str, *arguments: Any) -> Iterable[Any]:
        if not isinstance(answer, Iterable):
            call = f"{type(self._system).__name__}.{method}({', '.join(map(str, arguments))})"
            raise ModelError(
                f"{call} returned {answer!r}, but must return a list, which may be empty.",
                place=member_place(self._system, method),
            )
        return answer


def check_hashable(state: Any) -> None:
    """Raise ``ModelError`` if a state cannot be stored in a set."""
    try:
        hash(state)
    except TypeError:
        raise ModelError(
            f"the state {state!r} cannot be compared and stored, because it can be changed in place.\n"
            f"Use a tuple instead of a list, a frozenset instead of a set, a tuple of pairs instead of a dict.",
            code="mutable-value",
        ) from None


def bounded_lookahead(system: object, max_states: float = LOOKAHEAD_STATES) -> AbstractContextManager[None]:
    """Return a context in which a look-ahead beyond about ``max_states`` states raises ``LookaheadLimitError``.

    Whether a late timeout may fire can depend on a search of the states that follow. In an infinite model that search
    has no natural end, so each caller of ``System.steps`` limits it:

    - The table engine counts these states against the limits of its check. If one question is too large, the timer
      does not fire.
    - The reference explorer allows twice its limit on states, and then stops.
    - A replay has no limit for the timeouts that its run takes, and does not ask about the others.
    - The audit allows the work of its sample, and then does not compare the state.
    - Confirming, shrinking, explaining and drawing use this default. They then keep the run, or omit the picture.
    - Descriptions, hints and the probe for growth use ``short_lookahead``.
    - Following a run beyond the boundary has a limit on work, and then leaves the promise undecided.
    """
    if not isinstance(system, System) or not system.has_late_timeouts:
        return nullcontext()
    return system.bottom_components.limited_to(
        MIN_LOOKAHEAD_EXPANSIONS + LOOKAHEAD_EXPANSIONS_PER_STATE * max_states
    )


def short_lookahead(system: object) -> AbstractContextManager[None]:
    """Return a context in which ``steps`` omits the late timeouts that only a long look-ahead would find.

    It is for hints and for the description of a run, which must not take minutes in a model that never comes to rest.
    The steps that remain are real.
    """
    if not isinstance(system, System) or not system.has_late_timeouts:
        return nullcontext()
    return system.bottom_components.shortened()
