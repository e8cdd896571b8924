"""Presents a node that models the network (``Node._network_sides``) like the built-in partitions."""

from attrs import evolve

from everyway.counterexamples.trace import Trace, TraceStep
from everyway.language.action import Action, Kind
from everyway.language.world import World


def network_node(trace: Trace) -> str | None:
    """Return the name of the node that models the network, if there is one."""
    start = trace.states[0] if trace.states else None
    nodes = start if isinstance(start, World) else ()
    return next((node.id for node in nodes if node._network_sides() is not None), None)


def split_notes(trace: Trace) -> dict[int, str]:
    """If a modelled partition leads to a bad state, return notes for it and for the last step of each blamed node.

    The last step of such a run is often that of a bystander, which is merely the last to notice the partition.
    """
    network = network_node(trace)
    if network is None or not trace.is_violation or trace.is_stuck or not trace.guilty:
        return {}
    splits = [step.number for step in trace.steps if _present(step, trace, network).sides]
    if not splits:
        return {}
    last_steps = {step.node: step.number for step in trace.steps if step.node in trace.guilty}
    return dict.fromkeys(last_steps.values(), "Part of the violation.") | {
        splits[-1]: "The sides lose contact."
    }


def without_network_node(trace: Trace) -> Trace:
    """Return a trace for diagrams, in which the network has no lifeline and no messages, but splits and heals."""
    network = network_node(trace)
    if network is None:
        return trace
    marked = tuple(sorted(split_notes(trace)))
    steps = [_present(step, trace, network) for step in trace.steps]
    if marked:
        steps = [
            evolve(step, deciding=step.conditions if step.number == marked[-1] else ()) for step in steps
        ]
    diverging = [trace.divergence.step] if trace.divergence else []
    return evolve(
        trace,
        lifelines=tuple(lifeline for lifeline in trace.lifelines if lifeline.node != network),
        steps=tuple(steps),
        messages=tuple(message for message in trace.messages if network not in (message.sender, message.to)),
        marked=tuple(sorted({*marked, *diverging})) if marked else trace.marked,
        unrelated=frozenset(),
    )


def _present(step: TraceStep, trace: Trace, network: str) -> TraceStep:
    # Nothing may refer to the messages that are removed.
    step = evolve(
        step, message=None, sent=(), crashed_before_sending=(), action=evolve(step.action, unsent=())
    )
    if step.node != network:
        is_notification = step.action.envelope is not None and step.action.envelope.sender == network
        return (
            evolve(step, short_story=f"{step.node} {step.note}")
            if is_notification and step.action.note
            else step
        )
    before, after = (
        trace.states[number][network]._network_sides() for number in (step.number - 1, step.number)
    )
    step = evolve(step, node=None, chip=None)
    if before == after:
        return step
    action = Action(Kind.PARTITION, sides=after) if len(after) > 1 else Action(Kind.HEAL)
    story = action.describe_event(in_prose=True)
    return evolve(step, kind=action.kind, sides=action.sides, short_story=story)
