"""``Explanation``: why a run violates its property, as shown in the terminal, pytest, JSON and the run page."""

from collections.abc import Iterator

from attrs import evolve, frozen

from everyway.counterexamples.trace import Cause, Kind, Trace
from everyway.counterexamples.wording.labels import describe_observed
from everyway.counterexamples.wording.sentences import UNCHANGED, describe_write
from everyway.language.transition_system import TransitionSystem, model_of
from everyway.support.naming import all_of, counted, enumerated

from .headline import describe_variant

MAX_CAUSES = 6
"""The maximum number of blamed steps that are listed; the last ones are kept."""
HEADINGS = {
    "what broke it": "caused by",
    "last writes": "last written by",
    "observed steps": "observer saw",
    "initial values": "never changed",
    "the mistake": "variant's bug",
    "the variant": "variant",
    "what it took": "needs",
    "last way out": "avoidable",
}
"""The heading shown for each section of ``Explanation.facts``. The section names are keys of the brief JSON."""
CAUSE_SECTION = "what broke it"
"""The section that ``describe_cause`` sums up."""
VARIANT_SECTIONS = ("the mistake", "the variant")
"""The other sections that a report prints without ``--verbose``. They need no further checks."""


@frozen
class Need:
    """A fault or rule that the run used, and the outcome of the check without it."""

    what: str
    """Its name, e.g. "a crash"."""
    without: str
    """The phrase for its absence, e.g. "without one"."""
    outcome: str
    """The outcome without it: "holds", "violated", or "unknown" if the check reached a limit."""
    states: int
    """The number of states that this check visited."""
    length: int | None = None
    """If the outcome is "violated": the length of that counterexample."""
    is_reduced: bool = False
    """Whether each of the ``states`` stands for many."""

    def __str__(self) -> str:
        if self.outcome == "holds":
            states = all_of(self.states, "reduced state" if self.is_reduced else "state")
            return f"{self.what}: {self.without} the promise holds in {states}"
        if self.outcome == "violated":
            steps = "" if self.length is None else f", in {counted(self.length, 'step')}"
            return (
                f"this run has {self.what}, but the model has other failing runs: "
                f"{self.without} the promise is violated too{steps}"
            )
        return f"{self.what} may be needed: the check {self.without.rstrip(',')} did not finish"


@frozen
class Explanation:
    """Why a run violates its property."""

    mistake: str = ""
    """How the checked variant differs from its protocol; empty if the model is not a variant."""
    is_wrong: bool = False
    """Whether the variant is known to be wrong."""
    needs: tuple[Need, ...] = ()
    ways_out: tuple[tuple[str, ...], ...] | None = None
    """For each step, the alternatives after which no violation is reachable under the bounds of the check; None if they
    were not computed. Faults do not count, because they help only by using up the fault budget."""

    @property
    def last_way_out(self) -> tuple[int, str] | None:
        """The number of the last step that has a safe alternative, and that alternative."""
        found = [(number, ways[0]) for number, ways in enumerate(self.ways_out or (), 1) if ways]
        return found[-1] if found else None

    def facts(self, trace: Trace) -> Iterator[tuple[str, list[str]]]:
        """Yield the name and the lines of each section of the explanation."""
        yield from cause_sections(trace)
        if self.mistake and trace.variant:
            yield "the mistake" if self.is_wrong else "the variant", [self.mistake]
        if self.needs:
            yield "what it took", [str(need) for need in self.needs]
        if self.last_way_out is not None:
            number, way = self.last_way_out
            yield "last way out", [f"until step {number}, if instead: {way}"]
        elif trace.is_violation and trace.loop is None and trace.steps:
            none = "no: a violation stays possible after every alternative step"
            yield "last way out", ["not computed" if self.ways_out is None else none]

    def finished_facts(self, trace: Trace) -> Iterator[tuple[str, list[str]]]:
        """Yield the ``facts`` without the experiments that did not finish."""
        needs = tuple(need for need in self.needs if need.outcome != "unknown")
        for name, lines in evolve(self, needs=needs).facts(trace):
            if name != "last way out" or self.ways_out is not None:
                yield name, lines


def cause_sections(trace: Trace) -> Iterator[tuple[str, list[str]]]:
    """Yield the sections of ``Explanation.facts`` that need only the run, with lines such as "step 4: new = 0"."""
    causes, writes = causes_and_writes(trace)
    sections = {
        "what broke it": [f"step {number}: {text}" for number, text in causes],
        "last writes": [f"step {number}: {text}" for number, text in writes if number],
        "observed steps": [f"step {number}: {text}" for number, text in observed_steps(trace)],
        "initial values": [text.replace(UNCHANGED, "") for number, text in writes if not number],
    }
    yield from ((name, lines) for name, lines in sections.items() if lines)


def describe_cause(trace: Trace) -> str:
    """Return the tested causes as one sentence: the faults, and then the race."""
    faults = [cause for cause in trace.root_causes if cause.is_fault]
    race = next((cause for cause in trace.root_causes if not cause.is_fault), None)
    # A race says more than the message that was in flight at a timeout.
    effects = [fault.effect if fault.fields or race is None else "" for fault in faults]
    phrases = [
        f"{fault.text.removesuffix(fault.effect)} in step {fault.step}{effect}"
        for fault, effect in zip(faults, effects, strict=True)
    ]
    if race is None:
        return ", and ".join(phrases) if any(effects) else enumerated(phrases)
    if faults and not any(effects) and faults[-1].step < race.step:
        return f"{enumerated(phrases)}: {race.text}"
    return ", and ".join([*phrases, f"step {race.step}: {race.text}"])


def summarize_cause(trace: Trace) -> Iterator[tuple[str, list[str]]]:
    """Yield the section on the tested causes, if it says more than the steps do.

    A design is meant to survive its faults. So a fault is only called needed, unless its effect is known or the run
    is timed and needs all its faults.
    """
    causes, faults = trace.root_causes, [step.number for step in trace.steps if step.is_fault]
    # A timed run may have more faults than are tested, so the others may be needed too.
    is_timed = any(step.time is not None for step in trace.steps)
    needs_all = [cause.step for cause in causes] == faults
    if any(not cause.is_fault or cause.effect or (is_timed and needs_all) for cause in causes):
        yield "caused by", [describe_cause(trace)]
    elif causes and not is_timed and not needs_all:
        yield "needs", [describe_cause(trace)]


def observed_steps(trace: Trace) -> Iterator[tuple[int, str]]:
    """Yield the steps that are no causes and are blamed only because an observer recorded them, with its changes."""
    listed = _only_observed(trace) - {cause.step for cause in trace.root_causes}
    for number, text in blamed_steps(trace):
        if number in listed and trace.steps[number - 1].kind is not Kind.OTHER:  # not the end of a deadline
            changes = ", ".join(describe_observed(trace.steps[number - 1], trace.states[number]))
            yield number, f"{text} ({changes})" if changes else text


def _only_observed(trace: Trace) -> set[int]:
    writers = {cause.step for cause in trace.blame if cause.value}
    return {cause.step for cause in trace.blame if cause.is_noted and cause.step} - writers


def causes_and_writes(trace: Trace) -> tuple[list[tuple[int, str]], list[tuple[int, str]]]:
    """Return the tested causes of a violation, and the other steps that last wrote its values, each with its text."""
    causes = {cause.step: cause.text for cause in trace.root_causes}
    others = causes.keys() | _only_observed(trace)
    writes = [(number, text) for number, text in blamed_steps(trace) if number not in others]
    return sorted(causes.items()), writes


def blamed_steps(trace: Trace) -> Iterator[tuple[int, str]]:
    """Yield the number of each blamed step, with the values that it wrote or else its description. 0 is the start."""
    steps = sorted({cause.step for cause in trace.blame})
    for number in steps[-MAX_CAUSES:]:
        found = [cause for cause in trace.blame if cause.step == number and cause.value]
        if number and trace.steps[number - 1].edits:
            # A field says more than an expression that it is part of.
            found = [cause for cause in found if "(" not in cause.field] or found
        wrote = list(dict.fromkeys(describe_write(cause) + _until(trace, cause) for cause in found))
        story = trace.steps[number - 1].description if number else ""
        yield number, enumerated(wrote) if wrote else story


def _until(trace: Trace, cause: Cause) -> str:
    """Return " (until step 7)" if a later step changed the field that a cause wrote; otherwise nothing."""
    for step in () if cause.is_compared else trace.steps[cause.step :]:
        if any((one.where, one.field) == (cause.node, cause.field) for one in step.changes):
            return f" (until step {step.number})"
    return ""


def explain_variant(system: TransitionSystem) -> Explanation:
    """Return the part of an explanation that needs no further checks: how the variant differs from its protocol."""
    return Explanation(*describe_variant(model_of(system)))
