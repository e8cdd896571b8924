"""The text around a diagram: the headline, the property, and the conditions of the check."""

import re
from collections import Counter
from collections.abc import Collection, Iterator, Sequence
from typing import Any

from everyway.counterexamples.runs.recording import Recording
from everyway.counterexamples.trace import Cause, Round, Trace
from everyway.counterexamples.values.parts import variables_of
from everyway.counterexamples.wording.labels import library_original
from everyway.counterexamples.wording.modelled_network import network_node, without_network_node
from everyway.counterexamples.wording.sentences import calm, capitalized, describe_write, format_steps
from everyway.invariants.machinery.property import Broken, Property, PropertyKind, claim_of
from everyway.language.action import Action, Kind
from everyway.language.calls import blocked_by_own_calls
from everyway.language.faults import FAULTS
from everyway.language.model import Model, without_idle_parameters, zero_sizes
from everyway.language.node import EMPTY_LABEL, state_label
from everyway.language.semantics.fairness_summary import summarize_fairness
from everyway.language.system import System
from everyway.language.time.timing import Timing, describe_timing
from everyway.language.transition_system import TransitionSystem, model_of
from everyway.language.workers import declared_workers
from everyway.language.world import World
from everyway.support.naming import counted, enumerated, truncate

_MAX_NAMED_FAULTS = 2
_NAMED_OUTAGE = re.compile(r"\b(?:(?:is|are) (?:down|split|cut)|the (?:crash|partition))\b")


def headline(prop: Property, is_violation: bool) -> str:
    """Return the short title of a trace, e.g. "Agreement violated"."""
    if prop.kind is PropertyKind.NO_DEADLOCK:
        return "Deadlock"
    name = capitalized(claim_of(prop))
    return f"{name} violated" if is_violation else name


def lead(prop: Property, violation: Broken | None, blame: Sequence[Cause], comparison: str) -> str:
    """Return ``Trace.lead``: the start of a headline that would otherwise only list values."""
    has_values = comparison or any(cause.field for cause in blame)
    if violation is None or violation.reason or not has_values or prop.kind is PropertyKind.NO_DEADLOCK:
        return ""
    is_source = not re.fullmatch(r"[\w '’,:-]+", prop.name)  # a lambda without a name
    return "The promise is violated" if is_source else f"“{capitalized(claim_of(prop))}” is violated"


def describe_blocked_requests(trace: Trace) -> Iterator[str]:
    """Yield a sentence if requests overlap by default, or if one waits for its receiver's own call and that matters."""
    if not isinstance(end := trace.states[-1], World):
        return
    blocked = list(blocked_by_own_calls(end)) if trace.is_stuck else []
    for step, before in zip(trace.steps, trace.states, strict=False):
        if step.kind in (Kind.TIMEOUT, Kind.OTHER):  # the latter is the end of a deadline
            blocked += [one for one in blocked_by_own_calls(before) if step.action.node in (one.sender, None)]
    if receivers := list(dict.fromkeys(one.to for one in blocked)):
        yield f"Requests to {enumerated(receivers)} wait: a serial Process takes none while its own call is open."
    overlapping = (end[step.node] for step in trace.steps if step.node and step.action.worker)
    for kind in dict.fromkeys(type(node).__name__ for node in overlapping if declared_workers(node) is None):
        yield f"{kind} serves its requests concurrently, which is the default."


def describe_needed_faults(trace: Trace) -> str:
    """Return ``Trace.needed_faults``. Many faults are only counted, as are untested ones of a stuck or timed run."""
    faults = [step for step in trace.steps if step.is_fault]
    if is_named := _NAMED_OUTAGE.search(trace.sentence):
        faults = [step for step in faults if not (step.crashed or step.kind.effects.changes_links)]
    tested = {cause.step: cause.text.removesuffix(cause.effect) for cause in trace.root_causes}
    texts = [tested[step.number] for step in faults if step.number in tested]
    is_untestable = trace.is_stuck or any(step.time is not None for step in faults)
    are_many = len(texts) > _MAX_NAMED_FAULTS or len(set(texts)) < len(texts)
    # The headline of a timed run has its time too, which leaves no room for the sides and the effects of an outage.
    are_many |= any(step.time is not None and (step.sides or step.by_outage) for step in faults)
    if trace.lifelines and (are_many or (is_untestable and len(texts) < len(faults))):
        counts = Counter(kind for step in faults for kind in FAULTS.values() if kind.is_spent_by(step.action))
        texts = [counted(count, kind.singular, kind.plural) for kind, count in counts.items()]
    is_split = network_node(trace) and any(step.sides for step in without_network_node(trace).steps)
    return enumerated(["a partition", *texts] if is_split and not is_named else texts)


def subject(system: TransitionSystem) -> str:
    """Return what was checked, e.g. "3pc, 3 participants"."""
    if isinstance(system, System):
        return without_idle_parameters(str(system), system.protocol, kept=zero_sizes(system.protocol))
    description = str(system)
    return type(system).__name__ if description == object.__repr__(system) else description


def subject_of_run(system: TransitionSystem) -> str:
    """Return ``subject`` without the parameters that are 0 by default. These limit a pass, but not a run."""
    return without_idle_parameters(subject(system), model_of(system))


def describe_variant(model: Any) -> tuple[str, bool]:
    """Return how a variant differs from its protocol, and whether it is known to be wrong."""
    if not isinstance(model, Model) or not type(model).variant:
        return "", False
    if library_original(type(model)):
        return "", False  # in a copy, an edit may have made the library's text false, or caused the run
    words = " ".join((type(model).__doc__ or "").split("\n\n")[0].replace("``", "").split())
    wrong = re.match(r"Wrong(?: \([^)]*\))?[:,]? ", words)
    return capitalized(words[wrong.end() :] if wrong else words), wrong is not None


def summary(
    system: TransitionSystem,
    recording: Recording | Trace,
    is_shortest: bool,
    loop: int | None = None,
    timing: Timing | None = None,
) -> str:
    """Return a run's length, faults and conditions, e.g. "18 steps · 1 crash · shortest run · crashes ≤ 1"."""
    actions = [step.action for step in recording.steps if isinstance(step.action, Action)]
    timeouts = sum(action.kind is Kind.TIMEOUT and not action.is_false for action in actions)
    parts = [counted(len(recording.steps), "step")]
    for kind in FAULTS.values():
        if kind.name == "premature" and timeouts:
            parts.append(counted(timeouts, "timeout"))
        if kind.name != "heals" and (number := sum(map(kind.occurs_in, actions))):
            parts.append(counted(number, *kind.in_run or (kind.singular, kind.plural)))
    if loop is not None:
        bounds = f"{system.conditions}; " if isinstance(system, System) else ""
        bounds += f"{describe_timing(system, timing)}; " if timing else ""
        return " · ".join([*parts, f"{bounds}{summarize_fairness(system)}"])
    shortest = "shortest run" if is_shortest else "may not be the shortest run"
    if isinstance(system, System):
        shortest += f" · {system.conditions}" + (f"; {describe_timing(system, timing)}" if timing else "")
    return " · ".join([*parts, shortest])


def sentence(
    prop: Property,
    violation: Broken | None,
    end: Any,
    is_violation: bool,
    loop: int | None = None,
    steps: int = 0,
    blame: Sequence[Cause] = (),
    story: str = "",
    comparison: str = "",
) -> str:
    """Return one sentence that says what went wrong, or which goal was reached."""
    if loop is not None:
        return _describe_lasso(violation, end, loop, steps, comparison)
    if violation is not None and violation.reason:
        return _full_stop(capitalized(violation.reason, _names(end)))
    if comparison:
        return _full_stop(comparison)
    last = {(cause.node, cause.field): describe_write(cause) for cause in blame if cause.field}
    if last:
        return _full_stop(capitalized(enumerated(list(last.values())), _names(end)))
    if prop.kind is PropertyKind.EVERY_STEP and story:
        return _full_stop(f"This step violates it: {story}")
    if not is_violation:
        return f"Reached: {_describe(end)}."
    if prop.kind is PropertyKind.NO_DEADLOCK:
        return f"No step is possible, but the protocol has not finished: {_describe(end)}."
    lead = "Forbidden state reached" if prop.kind is PropertyKind.NEVER else "Violated in this state"
    return f"{lead}: {_describe(end)}."


def describe_unmet_goal(comparison: str, states: Sequence[Any], position: int) -> tuple[str, ...]:
    """Return the note on why a goal is false after some steps, if there is anything to show."""
    when = f"After step {position}" if position else "At the start"
    values = comparison or _describe(states[position])
    return (_full_stop(f"{when}: {values}"),) if values else ()


def describe_loop(loop: int, steps: int) -> str:
    """Describe how a lasso goes on, e.g. "steps 5 to 8 repeat forever"."""
    if loop < steps:
        return f"{format_steps(loop + 1, steps)} forever"
    return "the system can stay idle forever" + (f" after step {steps}" if steps else "")


def describe_round(repeated: Round) -> str:
    """Describe how a stalled run goes on, e.g. "steps 5 to 8 repeat while leader.attempt rises"."""
    steps = format_steps(repeated.first, repeated.last)
    return f"{steps} while {repeated.growth}" if repeated.growth else steps


def _describe_lasso(violation: Broken | None, end: Any, loop: int, steps: int, comparison: str) -> str:
    """Describe the violation of a liveness property: the loop, or the state in which the run stops."""
    when = describe_loop(loop, steps)
    if violation is not None and violation.reason:
        reason = capitalized(violation.reason, _names(end))
        return _full_stop(f"{reason}: {when}" if loop < steps else reason)
    if comparison:
        return f"{comparison}; {when}."
    rest = f", in this state: {_describe(end)}" if loop == steps else ""
    return _full_stop(f"{capitalized(when)}{rest}")


def describe_miss(steps: int, loop: int | None, comparison: str) -> str:
    """Describe how a run ends that misses an unreachable goal."""
    if loop is None:
        ending = f"This run goes on beyond step {steps}"
    elif loop < steps:
        ending = f"In this run, {format_steps(loop + 1, steps)} forever"
    else:
        ending = f"This run stops after step {steps}" if steps else "No step is possible at the start"
    return _full_stop(f"{ending}; {comparison}" if comparison else ending)


def promise(prop: Property, steps: int, is_violation: bool, remark: str, loop: int | None = None) -> str:
    """Return the property's description, and the step that first violated it."""
    if loop is not None:
        when = "This run satisfies the fairness assumptions."
    elif not is_violation:
        when = f"Reached by step {steps}." if steps else "True in the initial state."
    elif prop.kind is PropertyKind.RECOVERABLE:
        when = f"Unreachable after step {steps}" if steps else "Unreachable from the start"
        when += f" ({remark})." if remark else "."
    else:
        when = f"First violated by step {steps}." if steps else "Violated in the initial state."
    words = f"{_full_stop(prop.promise)} {when}" if prop.promise else when[0].lower() + when[1:]
    return f"{capitalized(claim_of(prop))}: {words}"


def _describe(state: Any) -> str:
    if isinstance(state, World):
        nodes = []
        for node in state:
            label, is_down = state_label(node), not state.is_up(node)
            label = "" if label == EMPTY_LABEL else label
            if label or is_down:  # skip nodes without a label
                words = " ".join([node.id, *filter(None, [label, "(down)" if is_down else ""])])
                nodes.append(calm(words, state.roster.names))
        return ", ".join([*nodes, *(f"{name} = {value}" for name, value in variables_of(state))])
    return truncate(str(state), 120)


def _names(state: Any) -> Collection[str]:
    return state.roster.names if isinstance(state, World) else ()


def _full_stop(words: str) -> str:
    return words if words.endswith((".", "!", "?", "。")) else words + "."
