"""The search behind a role diagram: the states and steps that each role reaches."""

import math
from collections.abc import Iterable, Sequence

from everyway.counterexamples.drawing.role_diagram import RoleDiagram
from everyway.counterexamples.explaining import headline
from everyway.counterexamples.roles.machines import RoleMachine, resolve_fields, role_machines
from everyway.counterexamples.runs.recording import choose_tones
from everyway.counterexamples.trace import Tone, Trace
from everyway.explorer.engines.simulation.role_search import NodeSteps, NodeStepSearch, add_run
from everyway.explorer.safeguards.copies import has_reached_bound
from everyway.language import Faults, System
from everyway.language.transition_system import SearchedSystem
from everyway.support.naming import counted

MAX_STEPS = 10_000
"""The default limit of each search. It is a count, so that every machine draws the same picture."""
MAX_CPU_SECONDS = 5.0
"""The default limit of each search, for models with slow handlers."""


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
