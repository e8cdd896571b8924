"""Text that the terminal report and the picture of a proof share."""

from attrs import frozen

from everyway.proofs.induction.counterexample import CounterexampleToInduction
from everyway.proofs.induction.prover import Obligation, Outcome, Part, Proof
from everyway.proofs.language import TRUE, Step, Theory, format_formula
from everyway.proofs.language.substitution import named, substitute
from everyway.proofs.language.syntax import And, Equal
from everyway.support.naming import enumerated

from .state_table import instance_values


def title(theory: type[Theory]) -> str:
    """Return a theory's title, such as "Paxos (ignore-highest)"."""
    name = theory.textbook().__name__
    words = "".join(f" {letter}" if letter.isupper() else letter for letter in name).strip()
    words = words[0] + words[1:].lower()
    return f"{words} ({theory.variant})" if theory.variant else words


def covers(proof: Proof) -> str:
    """Return the scope of a theorem, such as "for any number of acceptors, ballots and values"."""
    return f"for any number of {enumerated([kind.words() for kind in proof.specification.counted])}"


def headline(proof: Proof) -> str:
    """Return the outcome in a sentence."""
    count = len(proof.obligations)
    failed = len(proof.refuted)
    unknown = sum(obligation.outcome is Outcome.UNKNOWN for obligation in proof.obligations)
    if failed:
        return f"not proved: {failed} of {count} obligations fail{'s' if failed == 1 else ''}"
    if unknown:
        return f"undecided: z3 could not decide {unknown} of {count} obligations"
    return f"proved {covers(proof)}"


@frozen
class Broken:
    """The description of a violated conjunct."""

    sentence: str
    formula: str
    """The conjunct, with the violating elements substituted."""


def describe_violation(counterexample: CounterexampleToInduction, *, ascii_only: bool = False) -> Broken:
    """Describe the conjunct that a counterexample violates, as a sentence and as a formula."""
    conjunct = counterexample.conjunct
    where = "after the step" if counterexample.action else "in this state"
    instance = substitute(conjunct.body, named(instance_values(counterexample)))
    about = f": {conjunct.about}" if conjunct.about else ""
    return Broken(
        f"{conjunct.name}{about}",
        f"False {where}: {format_formula(instance, ascii_only=ascii_only)}",
    )


def reachability_note(obligation: Obligation) -> str:
    """Return a note on whether the counterexample is reachable, and what follows for the protocol."""
    if obligation.part is Part.INITIATION:
        return f"This is an initial state, so {obligation.conjunct.name} does not hold in the protocol."
    return "Such a state may be unreachable. If it is reachable, the protocol is wrong; if not, a lemma is missing."


def describe_updates(step: Step) -> str:
    """Return what a step changes, e.g. "adds voted(a, b, v); removes left(x, c) where x = a"."""
    words = []
    for edit in step.edits:
        verb = "adds" if edit.adds else "removes"
        parts = edit.formula.parts if isinstance(edit.formula, And) else (edit.formula,)
        # add() and remove() produce one equation for each variable; recover their arguments.
        terms = {part.left: part.right for part in parts if isinstance(part, Equal)}
        name = edit.relation.name
        if edit.formula is TRUE:
            words.append(f"{verb} {'' if not edit.variables else 'all '}{name}")
        elif len(terms) == len(parts) == len(edit.variables) and all(one in terms for one in edit.variables):
            words.append(f"{verb} {name}({', '.join(str(terms[one]) for one in edit.variables)})")
        else:
            given = ", ".join(variable.name for variable in edit.variables)
            words.append(f"{verb} {name}({given}) where {format_formula(edit.formula)}")
    for setting in step.settings:
        given = ", ".join(map(str, setting.arguments))
        words.append(f"sets {setting.function.name}{f'({given})' if given else ''} to {setting.value}")
    return "; ".join(words) or "changes nothing"
