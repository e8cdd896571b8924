"""``everyway.role_diagram``: the state machine of each role, derived from a search."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Sequence
from typing import Any, TypeVar, Unpack

from everyway.counterexamples.drawing.role_diagram import RoleDiagram
from everyway.counterexamples.explaining import headline
from everyway.counterexamples.roles.machines import RoleMachine, resolve_fields, role_machines
from everyway.counterexamples.runs.recording import choose_tones
from everyway.counterexamples.trace import Tone, Trace
from everyway.explorer.check import SystemOptions, as_system
from everyway.explorer.control.limits import Limits
from everyway.explorer.engines.simulation.role_search import NodeSteps, NodeStepSearch, add_run
from everyway.explorer.resolvers.keywords import recording_keywords
from everyway.explorer.safeguards.copies import has_reached_bound
from everyway.language import FAULT_KINDS, Faults, Network, System, UsageError
from everyway.language.assumption import check_assumptions
from everyway.language.transition_system import SearchedSystem
from everyway.support.errors import UndeclaredFieldError
from everyway.support.naming import counted
from everyway.support.quantity import Count

T = TypeVar("T")

MAX_STEPS = 10_000
"""The default limit of each search. It is a count, so that every machine draws the same picture."""
MAX_CPU_SECONDS = 5.0
"""The default limit of each search, for models with slow handlers."""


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


def under_default_faults(system: System, search: Callable[[Faults], T]) -> T:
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


def derive_diagram(
    system: System,
    fields: Sequence[str] = (),
    max_states: int | None = None,
    *,
    effort: float = 1,
    runs: Iterable[Trace] = (),
) -> RoleDiagram:
    """Search a system without faults and then with them, and return its diagram, which includes the steps of ``runs``.

    Unless ``max_states`` is given, ``effort`` scales the default limits.
    """
    named = resolve_fields(system, fields)
    steps: NodeSteps = {}
    has_faults = any(budget for _, budget in system.faults)
    if max_states is not None:
        effort = math.inf
    for faults in [Faults(), system.faults] if has_faults else [system.faults]:
        searched = system.replace(faults=faults)
        search = NodeStepSearch(searched, steps, math.inf if max_states is None else max_states)
        search.run(effort * MAX_STEPS, effort * MAX_CPU_SECONDS)
    for run in runs:
        add_run(steps, run.states, (step.action for step in run.steps))
    machines = role_machines(system, steps, named)
    return RoleDiagram(
        f"The roles of {headline.subject_of_run(system)}",
        machines,
        _describe_search(searched, search),
        search.is_complete,
        _tones(system, machines),
    )


def _describe_search(system: System, search: NodeStepSearch) -> str:
    states = counted(search.state_count, "state")
    if SearchedSystem(system).boundary is not None:
        states += " within the boundary"
    extent = (
        f"complete search of {states}"
        if search.is_complete
        else f"incomplete search of {states}: steps may be missing"
    )
    conditions = system.conditions
    if system.copies is None and has_reached_bound(system, system.applied_rules):
        conditions += f"; {system.copy_conditions}"
    if system.time_mode.is_timed:
        conditions += "; time bounds are not applied"
    return f"{extent} · {conditions}"


def _tones(system: System, machines: Sequence[RoleMachine]) -> dict[str, Tone]:
    """Return the colour of each state, by the rules of the sequence diagram."""
    declared = {label.lower(): tone for label, tone in system.protocol.tones.items()}
    initial = {state for machine in machines for state in machine.initial}
    return choose_tones([state for machine in machines for state in machine.states], initial, declared)
