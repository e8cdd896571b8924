"""Refinement as properties: through the bridge, every step of the model is a step of the theory or a stutter.

Refinement is a property of steps, so it runs on every engine and gives ordinary counterexamples. The lemmas become
properties of states. ``refinement_check.py`` decides the same properties faster by evaluating all steps at once. For
specifications that are transition systems, see ``everyway.invariants.machinery.refinement``.
"""

from collections.abc import Mapping, Sequence
from itertools import pairwise
from typing import Any

from attrs import field, frozen

from everyway.invariants.machinery.property import Broken, Property, PropertyKind, broken
from everyway.language import World
from everyway.proofs.language.specification import Conjunct
from everyway.proofs.language.structure import Structure

from .action_instance import ActionInstance, format_element
from .evaluation import Structures
from .grounding import Grounding
from .mapping import Abstraction, Bridge
from .nearest import abbreviate, changes, explain_mismatch

NAME = "refines theory"


@frozen(eq=False)
class TheoryRefinement:
    """Checks initial states and single steps of a model against a theory."""

    abstraction: Abstraction
    grounding: Grounding = field(init=False)
    _moves: dict[tuple[int, int], tuple[ActionInstance, ...] | None] = field(factory=dict, init=False)
    """Cache of the action instances that connect two structures; None if there are none."""

    @grounding.default
    def _grounding(self) -> Grounding:
        return Grounding(self.abstraction.specification, self.abstraction.elements)

    def describe_all(self, states: Sequence[World]) -> tuple[str, ...]:
        """Return a label for each state of a run: the theory's step into it. A stutter repeats the previous label."""
        shown = [self.abstraction.world(state) for state in states]
        text = ["start"]
        for was, now in pairwise(shown):
            moves = self.moves(was, now)
            if was == now:
                text.append(text[-1])
            elif moves is None:
                text.append(
                    abbreviate(changes(self.abstraction.structure(was), self.abstraction.structure(now)))
                )
            else:
                text.append(", then ".join(map(str, moves)))
        return tuple(text)

    def at_start(self, state: World) -> Broken | None:
        """Return why an initial state of the model is not an initial state of the theory, or None if it is one."""
        start = self.abstraction.structure(self.abstraction.world(state))
        specification = self.abstraction.specification
        for what, conjuncts in (
            ("axiom", specification.axioms),
            ("initial condition", specification.initial),
        ):
            for conjunct in conjuncts:
                reason = fails(start, conjunct)
                if reason:
                    return broken(f"the theory's {what} {conjunct.name} does not hold: {reason}")
        return None

    def of_step(self, before: World, action: Any, after: World) -> bool | Broken:
        """Return True if a step is a step of the theory or a stutter, and otherwise the reason why it is not."""
        was, now = self.abstraction.world(before), self.abstraction.world(after)
        if self.moves(was, now) is not None:
            return True
        node = getattr(action, "node", None)
        reason = explain_mismatch(
            self.abstraction.specification, self.abstraction.structure(was), self.abstraction.structure(now)
        )
        return broken(reason, [node] if isinstance(node, str) else ())

    def moves(self, was: int, now: int) -> tuple[ActionInstance, ...] | None:
        """Return the action instances that take one structure to another in one model step, or None if none do."""
        if was == now:
            return ()
        if (was, now) not in self._moves:
            self._moves[was, now] = self._find_instances(was, now)
        return self._moves[was, now]

    def _find_instances(self, was: int, now: int) -> tuple[ActionInstance, ...] | None:
        before, after = (to_columns([self.abstraction.structure(bits)]) for bits in (was, now))
        same = self.grounding.same(before, after)
        for names in sequences(self.abstraction):
            for moves, _ in self.grounding.taken(before, after, names, same):
                return moves
        return None


def sequences(abstraction: Abstraction) -> Sequence[tuple[str, ...]]:
    """Return the sequences of action names that one step of the model may correspond to."""
    return [
        *((action.name,) for action in abstraction.specification.actions),
        *abstraction.bridge.together,
    ]


def to_columns(structures: Sequence[Structure]) -> Structures:
    """Convert structures over the same elements to columns."""
    relations: dict[str, dict[tuple[Any, ...], int]] = {name: {} for name in structures[0].relations}
    functions: dict[str, dict[tuple[Any, ...], dict[Any, int]]] = {
        name: {} for name in structures[0].functions
    }
    for position, structure in enumerate(structures):
        bit = 1 << position
        for name, tuples in structure.relations.items():
            for key in tuples:
                relations[name][key] = relations[name].get(key, 0) | bit
        for name, values in structure.functions.items():
            for key, value in values.items():
                spread = functions[name].setdefault(key, {})
                spread[value] = spread.get(value, 0) | bit
    return Structures(len(structures), relations, functions)


def fails(structure: Structure, conjunct: Conjunct) -> str:
    """Return the elements for which a conjunct is false, as text, or "" if it holds."""
    chosen = structure.broken(conjunct.formula)
    if chosen is None:
        return ""
    return format_choice(chosen) or "it is false"


def format_choice(chosen: Mapping[Any, Any]) -> str:
    """Return an assignment of elements to variables as text."""
    return ", ".join(f"{variable} = {format_element(element)}" for variable, element in chosen.items())


def refines(bridge: Bridge | Abstraction) -> Property:
    """Return the property that a model refines a theory, for use in any check.

    >>> from everyway import check
    >>> from everyway.models.gray_lamport import TwoPhase
    >>> from everyway.proofs.bridges.gray_lamport import GrayLamportBridge
    >>> model = TwoPhase(managers=2)
    >>> check(model, refines(GrayLamportBridge(model))).outcome.value
    'holds'
    """
    abstraction = bridge if isinstance(bridge, Abstraction) else Abstraction(bridge)
    refinement = TheoryRefinement(abstraction)
    promise = "Every step is a step of the theory, or leaves the theory's state unchanged."
    return Property(NAME, PropertyKind.EVERY_STEP, refinement.of_step, promise, refines=refinement)


def keeps(bridge: Bridge | Abstraction) -> tuple[Property, ...]:
    """Return one invariant for each lemma and goal: it holds in the structure of every reachable state."""
    abstraction = bridge if isinstance(bridge, Abstraction) else Abstraction(bridge)
    specification = abstraction.specification
    listed = (*specification.lemmas, *specification.goals)
    goals = {one.name for one in specification.goals} - {one.name for one in specification.lemmas}
    return tuple(
        _kept(abstraction, one, "goal" if one.name in goals else "lemma")
        for one in {one.name: one for one in listed}.values()
    )


def _kept(abstraction: Abstraction, conjunct: Conjunct, what: str) -> Property:
    def kept(world: World) -> bool | str:
        reason = fails(abstraction.structure(abstraction.world(world)), conjunct)
        return not reason or f"{conjunct.name} does not hold for {reason}"

    return Property(f"{what} {conjunct.name}", PropertyKind.ALWAYS, kept, conjunct.about)
