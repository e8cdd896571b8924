"""Builds the transition system from the paths through all steps, without what cannot influence the goals.

This is a cone-of-influence reduction. A symbol is kept if a goal reads it, or if the guard or the new value in an
update of a kept symbol does. A path that updates no kept symbol does not change whether the goals hold, so it is left
out.
Dropping a fact or an initial condition only allows more states.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import NamedTuple

from everyway.proofs.protocols.trusted import terms
from everyway.proofs.protocols.trusted.cells import Action, Cell, Symbol, TransitionSystem, Updates
from everyway.proofs.protocols.trusted.terms import Term

_RIGID = ("parameter:", "size:", "index:", "rank:", "place:", "start")
_VARIABLE = "a"
"""The prefix of the variables of actions. Those of symbols have another."""


class StepPath(NamedTuple):
    """One path through a step. Its guard may have a ``maybe``."""

    step: str
    variables: tuple[Term, ...]
    guard: Term
    updates: Updates


def sliced(
    cells: Iterable[Cell],
    facts: Sequence[Term],
    initial: Mapping[Cell, Term],
    paths: Sequence[StepPath],
    goals: Sequence[Term],
    upper: Callable[[Term], Term],
) -> TransitionSystem:
    """Return the system. A cell without an initial condition is empty at the start. ``upper`` resolves guards."""
    all_symbols = {symbol.name: symbol for cell in cells for symbol in cell.symbols()}
    paths = [_without_identities(path, all_symbols) for path in paths]
    needed = _cone_of_influence(goals, paths, initial, all_symbols)
    actions = _actions(paths, needed, upper)
    symbols = {name: symbol for name, symbol in all_symbols.items() if name in needed}
    kept_cells = {symbol.cell for symbol in symbols.values()}
    start = [condition for cell, condition in initial.items() if cell in kept_cells]
    for symbol in symbols.values():
        if symbol.cell not in initial:
            start.append(terms.for_all(symbol.parameters, ~symbol(*symbol.parameters)))
    facts = [
        fact for fact in facts if all(name in needed for name in fact.symbols if name.startswith("index:"))
    ]
    effects = [term for action in actions for term in (action.guard, *action.updates.values())]
    symbols |= _rigid_symbols([*facts, *start, *goals, *effects], symbols)
    facts += [fact for symbol in symbols.values() for fact in symbol.facts()]
    return TransitionSystem(symbols, facts, start, actions, goals)


def _without_identities(path: StepPath, symbols: Mapping[str, Symbol]) -> StepPath:
    changes = {
        name: new for name, new in path.updates.items() if new is not symbols[name](*symbols[name].parameters)
    }
    return path._replace(updates=changes)


def _cone_of_influence(
    goals: Sequence[Term],
    paths: Sequence[StepPath],
    initial: Mapping[Cell, Term],
    symbols: Mapping[str, Symbol],
) -> set[str]:
    needed = {name for goal in goals for name in goal.symbols}
    while True:
        known = len(needed)
        for path in paths:
            for name, new in path.updates.items():
                if name in needed:
                    needed |= new.symbols | path.guard.symbols
        # A field is kept as a whole, because one initial condition covers all its symbols.
        for cell in {symbols[name].cell for name in needed if name in symbols}:
            if cell in initial:
                needed |= initial[cell].symbols | {symbol.name for symbol in cell.symbols()}
        if len(needed) == known:
            return needed


def _actions(paths: Sequence[StepPath], needed: set[str], upper: Callable[[Term], Term]) -> list[Action]:
    """Return an action for the paths through each step that have the same effect on the needed symbols."""
    guards: dict[tuple[str, tuple[tuple[str, Term], ...]], list[Term]] = {}
    for path in paths:
        names = {old: terms.variable(f"{_VARIABLE}{k}", old.sort) for k, old in enumerate(path.variables)}
        effect = tuple(
            (name, terms.substitute(new, names)) for name, new in path.updates.items() if name in needed
        )
        if effect:
            guard = terms.substitute(upper(path.guard), names)
            guards.setdefault((path.step, effect), []).extend(terms.operands(guard, "or"))
    return [_action(step, own, dict(effect)) for (step, effect), own in guards.items()]


def _action(name: str, guards: list[Term], updates: Updates) -> Action:
    guard = terms.factored(dict.fromkeys(guards))
    free = dict.fromkeys(variable for term in (guard, *updates.values()) for variable in term.free)
    variables, guard, values = terms.solve([each for each in free if each.name.startswith(_VARIABLE)], guard)
    return Action(
        name, variables, guard, {symbol: terms.substitute(new, values) for symbol, new in updates.items()}
    )


def _rigid_symbols(formulas: Sequence[Term], known: Mapping[str, Symbol]) -> dict[str, Symbol]:
    """Return the symbols in some formulas that belong to no cell."""
    found = {}
    for term in terms.subterms(*formulas):
        if term.op == "app" and term.name not in known and term.name not in found:
            # A field that was left out by mistake would be taken for a constant.
            assert term.name.startswith(_RIGID)
            found[term.name] = Symbol(term.name, tuple(part.sort for part in term.args), term.sort)
    return found
