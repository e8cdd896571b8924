"""Compares single states and steps of the reference semantics with the translation."""

from collections.abc import Iterable, Iterator

from everyway.invariants import Property, PropertyKind
from everyway.language import Action, System, World
from everyway.proofs.protocols.structure import Structure
from everyway.proofs.protocols.trusted.cells import GHOST, NETWORK
from everyway.proofs.protocols.trusted.terms import Term
from everyway.proofs.protocols.trusted.translation.translation import Translation
from everyway.proofs.protocols.wording import Wording

from .encoding import Encoder, Mismatch


class Comparison:
    """The comparison for one instance. Its methods raise ``Mismatch``.

    ``start`` is always the number of the initial state to which a crash resets volatile fields.
    """

    def __init__(self, translation: Translation, promise: Property, system: System) -> None:
        self.encoder = Encoder(translation, system)
        self._abstract = translation.system
        self._wording = Wording(translation)
        self._promise, self._goal = promise, translation.system.goals[0]
        self._protocol, self._starts = system.protocol, list(system.initial())

    def is_broken_in(self, world: World) -> bool:
        """Return whether the promise is about states, and a world breaks it."""
        return self._promise.kind is not PropertyKind.EVERY_STEP and _is_broken(self._promise, world)

    def is_broken_by(self, world: World, action: Action, after: World) -> bool:
        """Return whether the promise is about steps, and a step breaks it."""
        return self._promise.kind is PropertyKind.EVERY_STEP and _is_broken(
            self._promise, world, action, after
        )

    def satisfies(self, start: int, world: World, formulas: Iterable[Term]) -> bool:
        """Return whether a world satisfies some closed formulas."""
        (state,) = self.encoder.encode(start, world)
        return all(state.value(formula, {}) for formula in formulas)

    def compare_start(self, start: int, world: World) -> None:
        """Check that an initial world satisfies the initial condition."""
        if not self.satisfies(start, world, self._abstract.initial):
            raise Mismatch(f"the initial state of {self._protocol} differs")

    def compare_state(self, start: int, world: World, is_broken: bool) -> None:
        """Check that a world satisfies the facts, and falsifies the goal if it breaks the promise."""
        (state,) = self.encoder.encode(start, world)
        if not all(state.value(fact, {}) for fact in self._abstract.facts):
            raise Mismatch(f"a fact of the translation is false in the state {world}")
        if is_broken and state.value(self._goal, {}):
            raise Mismatch(f"'{self._promise.name}' is broken, but not its translation, in {world}")

    def compare_step(self, start: int, world: World, action: Action, after: World, is_broken: bool) -> None:
        """Check that the translation has the step, and that it falsifies the goal if it breaks the promise."""
        self.encoder.check_foreseen(self._starts[start], action, after)
        before, expected = self.encoder.encode(start, world, after)
        if action.node:
            cls = type(world[action.node]).__name__
            reached = self._successors([before], (f"{cls}.ignore", f"{cls}.{action.handler}"))
            if action.crashed:
                reached = self._successors(reached, (f"{cls}.crash",))
        else:
            reached = self._successors([before], ("network",))
        for state in reached:
            if self._covers(state, expected) and not (is_broken and state.value(self._goal, {})):
                return
        raise Mismatch(f"the step '{action}' is missing in the state {world}")

    def _covers(self, state: Structure, expected: Structure) -> bool:
        """Return whether a state has the expected fields, and at least the expected messages."""
        # Equal tables settle most cells quickly. Others may still stand for the same values: a table keeps entries
        # that have no meaning any more, and a value may fit several shapes.
        differing = []
        for name, symbol in self._abstract.symbols.items():
            if symbol.cell is None or symbol.cell.owner == GHOST:
                continue
            table, wanted = state.tables[name], expected.tables[name]
            has_more = symbol.role == "member" and symbol.cell.owner != NETWORK and len(table) > len(wanted)
            if has_more or any(table.get(place, 0) != value for place, value in wanted.items()):
                differing.append(symbol.cell)
        return all(
            self._wording.rows(expected, [cell]).items() <= self._wording.rows(state, [cell]).items()
            for cell in dict.fromkeys(differing)
        )

    def _successors(self, states: Iterable[Structure], prefixes: tuple[str, ...]) -> Iterator[Structure]:
        """Yield the states themselves, and their successors by the actions whose names begin like this."""
        actions = [action for action in self._abstract.actions if action.name.startswith(prefixes)]
        for state in states:
            yield state
            for action in actions:
                for values in state.solutions(action.variables, [action.guard], {}):
                    yield state.after(self._abstract, action, values)


def _is_broken(promise: Property, *arguments: object) -> bool:
    return promise.is_premise_met(*arguments) and promise.judge(*arguments) is not None
