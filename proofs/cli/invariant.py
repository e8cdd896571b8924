"""``everyway prove --find-invariant``: infers lemmas and reports them."""

from collections import Counter
from collections.abc import Callable, Iterator
from typing import Any

from attrs import evolve

from everyway.cli.progress import spinner
from everyway.cli.summary import COLUMN
from everyway.cli.terminal import console, print_json
from everyway.proofs.bridge.explored_structures import ExploredStructures
from everyway.proofs.bridges import bridges_to
from everyway.proofs.houdini.invariant import Dropped, Invariant, Stage
from everyway.proofs.houdini.search import find_invariant
from everyway.proofs.houdini.template import Template
from everyway.proofs.induction.prover import Outcome, prove
from everyway.proofs.language import Theory, format_formula
from everyway.proofs.reports.invariant_json import invariant_as_json
from everyway.proofs.reports.wording import title
from everyway.reports.exit_codes import exit_code_of
from everyway.support.naming import counted

from .options import ProofOptions
from .proof_report import MARKS, STYLES, TheoryPrinter


def find_lemmas(theory: type[Theory], name: str, options: ProofOptions) -> int:
    """Infer lemmas and print them. Return the exit code: 0 if they imply the goals, 1 if not, 3 if unknown.

    Raises ``UsageError`` for a template with too many clauses.
    """
    with spinner("translating") as watch:
        found, seen = _infer(theory, options, watch or (lambda name: None))
        found = confirm_goals(found)
    outcome = found.outcome
    out = console(ascii_only=options.ascii)
    if options.json:
        print_json(invariant_as_json(name, theory, found, outcome), ascii_only=options.ascii)
    else:
        _Printer(out).print(theory, found, seen, verbose=options.verbose)
    return exit_code_of(outcome)


def _infer(
    theory: type[Theory], options: ProofOptions, watch: Callable[[str], None]
) -> tuple[Invariant, list[ExploredStructures]]:
    literals = 3 if options.literals is None else options.literals
    seen = []
    for bridge in bridges_to(theory):
        for protocol in bridge.samples():
            watch(f"exploring {protocol}")
            seen.append(ExploredStructures(bridge(protocol)))
    specification = theory.specification()
    template = Template(literals) if literals else None
    own = specification.lemmas if options.with_lemmas or template is None else ()
    explored = [(one.structures, one.abstraction.elements) for one in seen]
    return find_invariant(specification, own, template, explored=explored, watch=watch), seen


def confirm_goals(found: Invariant) -> Invariant:
    """Confirm the proved goals with an independent proof, and mark them unknown if that fails."""
    goals = tuple(goal for goal in found.specification.goals if found.goals[goal.name] is Outcome.PROVED)
    if not goals or prove(evolve(found.proves, goals=goals), minimises=False).outcome is Outcome.PROVED:
        return found
    unknown = {goal.name: Outcome.UNKNOWN for goal in goals}
    return evolve(found, goals={**found.goals, **unknown})


class _Printer(TheoryPrinter):
    def print(
        self,
        theory: type[Theory],
        found: Invariant,
        seen: list[ExploredStructures],
        *,
        verbose: bool,
    ) -> None:
        self._say(f"{title(theory)}: {theory.about()}", "bold")
        self.console.print()
        for goal, result in found.goals.items():
            mark = MARKS[result]
            self._say(f"{mark} {goal}  {_headline(found, result)}", STYLES[result])
        self.console.print()
        for lead, words in _origins(found, seen):
            self._say(words, lead=lead)
        if found.needed:
            self.console.print()
            self._list("lemmas", found.needed)
        if verbose:
            needed = {one.name for one in found.needed}
            others = [one for one in found.kept if one.name not in needed]
            if others:
                self.console.print()
                self._list("also true", others)
        given = [one for one in found.dropped if verbose or not one.conjunct.name.startswith("clause-")]
        if given:
            self.console.print()
        for one in given:
            self._say(f"{one.conjunct.name}: {_reason(one, seen)}", lead="dropped")
            if one.conjunct.name.startswith("clause-"):
                self._say(format_formula(one.conjunct.formula), "dim", column=COLUMN)

    def _list(self, lead: str, conjuncts: Any) -> None:
        for number, one in enumerate(conjuncts):
            words = format_formula(one.formula)
            self._say(words, lead="" if number else lead, column=COLUMN)


def _headline(found: Invariant, outcome: Outcome) -> str:
    if outcome is Outcome.PROVED:
        return f"proved with {counted(len(found.needed), 'inferred lemma')}"
    if outcome is Outcome.REFUTED:
        return "not proved: the inferred invariant does not imply it"
    return "undecided: z3 gave no answer"


def _origins(found: Invariant, seen: list[ExploredStructures]) -> Iterator[tuple[str, str]]:
    """Yield report lines on where the candidates came from and how many were kept or dropped."""
    models = "; ".join(str(one.bridge.protocol) for one in seen)
    if seen:
        yield "explored", f"{found.structures:,} distinct states of the theory, from {models}"
    else:
        yield "explored", "nothing: the theory has no bridge from a model, so only z3 was used"
    if found.silent:
        yield "left out", f"{', '.join(found.silent)}: never true in an explored state"
    yield "kept", f"{len(found.kept):,} of {found.candidates:,} candidates, {found.queries:,} queries to z3"
    stages = Counter(one.stage for one in found.dropped)
    words = {
        Stage.EXPLORED: "false in an explored state",
        Stage.INITIATION: "false in an initial state",
        Stage.CONSECUTION: "made false by a step",
        Stage.UNKNOWN: "undecided by z3",
    }
    parts = [f"{stages[stage]:,} {words[stage]}" for stage in Stage if stages[stage]]
    if found.trivial:
        parts.append(f"{found.trivial:,} true by the axioms alone")
    yield "dropped", ", ".join(parts) or "nothing"


def _reason(dropped: Dropped, seen: list[ExploredStructures]) -> str:
    action = f" {dropped.action.name}" if dropped.action else ""
    match dropped.stage:
        case Stage.EXPLORED:
            some, structure = dropped.where
            one = seen[some]
            steps = len(one.search.path_to(int(one.first[structure]))) - 1
            return f"false in a state that {one.bridge.protocol} reaches in {counted(steps, 'step')}"
        case Stage.INITIATION:
            return "false in an initial state"
        case Stage.UNKNOWN:
            return f"undecided by z3 ({dropped.why})" + (f", after{action}" if action else "")
    return "made false by" + (action or " a step")
