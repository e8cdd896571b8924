"""``everyway.role_diagram``: the state machine of each role, derived from a search."""

from __future__ import annotations  # help() then shows public signatures without internal module paths

from collections.abc import Callable, Iterable
from typing import Any, Unpack

from everyway.answer.role_states import derive_diagram
from everyway.counterexamples.drawing.role_diagram import RoleDiagram
from everyway.explorer.check import SystemOptions, as_system
from everyway.explorer.control.limits import Limits
from everyway.explorer.resolvers.keywords import recording_keywords
from everyway.language import FAULT_KINDS, Faults, Network, System, UsageError
from everyway.language.assumption import check_assumptions
from everyway.support.errors import UndeclaredFieldError
from everyway.support.quantity import Count


@recording_keywords
def role_diagram(
    subject: Any,
    *,
    state_field: str | Iterable[str] = (),
    max_states: Count | None = None,
    **options: Unpack[SystemOptions],
) -> RoleDiagram:
    """Return the state machine of each role of a protocol, with the steps that a search reaches.

    Args:
        subject: a protocol, or the name of one in the library.
        state_field: the fields whose values are the states, each as ``"phase"`` or ``"participant.phase"``.
        max_states: the limit of the search. By default it ends within a few seconds.
        options: as for ``check``. Without any budget, one crash, restart and loss are allowed.

    Raises ``UsageError`` if the model has no nodes, or no such field.
    """
    system = as_system(subject, **options)
    if not isinstance(system, System):
        raise UsageError(
            f"{type(system).__name__} has no nodes, so it has no roles to draw. "
            f"To draw its states, use `everyway check` with --graph."
        )
    fields = [state_field] if isinstance(state_field, str) else list(state_field)
    limit = Limits(max_states=max_states).max_states
    if isinstance(subject, System) or any(options.get(name) is not None for name in ("faults", *FAULT_KINDS)):
        return derive_diagram(system, fields, limit)
    return under_default_faults(
        system, lambda faults: derive_diagram(system.replace(faults=faults), fields, limit)
    )


def under_default_faults[T](system: System, search: Callable[[Faults], T]) -> T:
    """Return the result of a search under the faults that ``show`` and ``explore`` allow if no budget is named."""
    budgets = _default_budgets(system)
    try:
        return search(Faults(**budgets))
    except UndeclaredFieldError:  # the model does not say what survives a crash
        return search(Faults(losses=budgets["losses"]))


def _default_budgets(system: System) -> dict[str, Any]:
    """Return one crash, restart and loss, except those that the model assumes never to happen."""
    check_assumptions(system.protocol)
    assumptions = (assumption for assumption in system.protocol.assumes if not assumption.promises)
    excluded = {kind for assumption in assumptions for kind, most in assumption.at_most if not most}
    if "crashes" in excluded:
        excluded.add("restarts")
    if system.networks == {Network.SET}:  # it loses messages by itself
        excluded.add("losses")
    return {kind: 0 if kind in excluded else 1 for kind in ("crashes", "restarts", "losses")}
