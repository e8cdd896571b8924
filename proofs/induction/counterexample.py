"""Counterexamples to induction: a state that satisfies all lemmas, and a step from it that violates a conjunct.

The state may be unreachable, in which case a lemma is missing. Only exploring the protocol can show which.
"""

from attrs import frozen

from everyway.proofs.language.specification import Action, Conjunct, Specification
from everyway.proofs.language.structure import Structure, Values, after
from everyway.proofs.language.syntax import Sort
from everyway.support.errors import EverywayError


class Disagreement(EverywayError):
    """Direct evaluation contradicts a counterexample from z3. This is a bug in everyway or in z3."""


@frozen(eq=False)
class CounterexampleToInduction:
    """A counterexample to one proof obligation, minimised one sort at a time."""

    conjunct: Conjunct
    """The violated lemma or goal."""
    before: Structure
    """The state before the step. For initiation and safety there is no step, and this is the only state."""
    action: Action | None = None
    values: tuple[tuple[str, str], ...] = ()
    """The action's parameters with their values."""
    after: Structure | None = None
    instance: tuple[tuple[str, str], ...] = ()
    """The conjunct's variables with the values for which it is false."""

    @property
    def broken(self) -> Structure:
        """The state that violates the conjunct."""
        return self.before if self.after is None else self.after

    @property
    def step(self) -> str:
        """The step as text, such as "vote(a = a1, b = b2)", or "" if there is none."""
        if self.action is None:
            return ""
        given = ", ".join(f"{name} = {element}" for name, element in self.values)
        return f"{self.action.name}({given})" if given else self.action.name


def confirm_counterexample(
    specification: Specification,
    conjunct: Conjunct,
    before: Structure,
    action: Action | None,
    values: Values,
    assumed: tuple[Conjunct, ...],
) -> CounterexampleToInduction:
    """Confirm a counterexample by direct evaluation, without z3, and return it.

    Raises ``Disagreement`` if ``before`` violates an axiom or an assumption, if the action is disabled, or if the
    conjunct is not violated.
    """
    for known in (*specification.axioms, *assumed):
        if not before.holds(known.formula):
            raise Disagreement(f"{specification.name}: z3's state does not satisfy {known.name}: {before}")
    following = None
    if action is not None:
        if not before.holds(action.step.guard, values):
            raise Disagreement(f"{specification.name}: {action.name} cannot be taken in z3's state: {before}")
        following = after(before, action, values)
    instance = (following or before).broken(conjunct.formula)
    if instance is None:
        raise Disagreement(
            f"{specification.name}: {conjunct.name} holds in z3's state: {following or before}"
        )
    return CounterexampleToInduction(conjunct, before, action, _named(values), following, _named(instance))


def _named(values: Values) -> tuple[tuple[str, str], ...]:
    def key(pair: tuple[Sort, object]) -> tuple[str, str]:
        return pair[0].name, str(pair[1])

    return tuple(key(pair) for pair in values.items())
