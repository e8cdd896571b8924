"""Translates a formula of linear temporal logic into a generalised Büchi automaton.

The tableau construction of Gerth, Peled, Vardi & Wolper, "Simple on-the-fly automatic verification of linear temporal
logic" (PSTV 1995): an automaton state consists of the formulas that must hold now and those that must hold from the
next state on. There is one acceptance set per "until".
"""

from attrs import frozen

from .property import Property
from .temporal import FALSE, TRUE, Atom, Both, Constant, Either, Formula, Release, Until

Formulas = frozenset[Formula]


@frozen
class AutomatonState:
    """One state: the atoms that must be true or false in it, and its successors."""

    required: frozenset[int]
    """Indices of the atoms that must be true."""
    forbidden: frozenset[int]
    """Indices of the atoms that must be false."""
    successors: frozenset[int]
    accepting: frozenset[int]
    """Indices of the acceptance sets that contain the state."""


@frozen
class Automaton:
    """A generalised Büchi automaton whose letters are sets of true atoms."""

    atoms: tuple[Property, ...]
    states: tuple[AutomatonState, ...]
    starts: frozenset[int]
    acceptance_sets: int
    """Number of acceptance sets; an accepted run visits each infinitely often."""


@frozen
class _TableauNode:
    """A state of the tableau: the formulas that hold now, and those that must hold next."""

    now: Formulas
    next: Formulas


def automaton_of(formula: Formula) -> Automaton:
    """Return an automaton that accepts exactly the runs satisfying a formula."""
    atoms = tuple(dict.fromkeys(formula.atoms()))
    starts: list[_TableauNode] = _expand(frozenset([formula]))
    successors: dict[_TableauNode, list[_TableauNode]] = {}
    waiting = list(starts)
    while waiting:
        node = waiting.pop()
        if node not in successors:
            successors[node] = _expand(node.next)
            waiting += successors[node]
    untils = sorted({part for node in successors for part in node.now if isinstance(part, Until)}, key=repr)
    numbers = {node: number for number, node in enumerate(successors)}
    states = []
    for node in successors:
        literals = [part for part in node.now if isinstance(part, Atom)]
        states.append(
            AutomatonState(
                frozenset(atoms.index(one.property) for one in literals if not one.is_negated),
                frozenset(atoms.index(one.property) for one in literals if one.is_negated),
                frozenset(numbers[after] for after in successors[node]),
                frozenset(
                    k for k, part in enumerate(untils) if part not in node.now or part.right in node.now
                ),
            )
        )
    made = Automaton(atoms, tuple(states), frozenset(numbers[node] for node in starts), len(untils))
    return _minimise(made)


def _expand(new: Formulas) -> list[_TableauNode]:
    """Return the tableau states that satisfy all these formulas."""
    found: dict[_TableauNode, None] = {}
    waiting: list[tuple[list[Formula], Formulas, Formulas]] = [
        (sorted(new, key=repr), frozenset(), frozenset())
    ]
    while waiting:
        todo, now, later = waiting.pop()
        if not todo:
            found[_TableauNode(now, later)] = None
            continue
        part, *rest = todo
        if part in now or part == TRUE:
            # Record TRUE too: an "until" whose right side is TRUE must count as fulfilled.
            waiting.append((rest, now | {part}, later))
            continue
        held = now | {part}
        match part:
            case Constant():
                continue
            case Atom(prop, is_negated):
                if Atom(prop, not is_negated) not in now:
                    waiting.append((rest, held, later))
            case Both(left, right):
                waiting.append(([left, right, *rest], held, later))
            case Either(left, right):
                waiting.append(([right, *rest], held, later))
                waiting.append(([left, *rest], held, later))
            case Until(left, right):
                waiting.append(([left, *rest], held, later | {part}))
                waiting.append(([right, *rest], held, later))
            case Release(left, right):
                waiting.append(([right, *rest], held, later | {part}))
                if left != FALSE:
                    waiting.append(([left, right, *rest], held, later))
    return list(found)


def _minimise(automaton: Automaton) -> Automaton:
    """Merge bisimilar states by partition refinement."""
    states = list(automaton.states)
    block = dict.fromkeys(range(len(states)), 0)
    while True:
        signatures: dict[tuple[object, ...], int] = {}
        finer = {}
        for number, state in enumerate(states):
            ahead = frozenset(block[after] for after in state.successors)
            signature = (block[number], state.required, state.forbidden, state.accepting, ahead)
            finer[number] = signatures.setdefault(signature, len(signatures))
        if len(set(finer.values())) == len(set(block.values())):
            break
        block = finer
    first = {finer[number]: state for number, state in reversed(list(enumerate(states)))}
    merged = tuple(
        AutomatonState(
            first[k].required,
            first[k].forbidden,
            frozenset(finer[after] for after in first[k].successors),
            first[k].accepting,
        )
        for k in range(len(first))
    )
    return Automaton(
        automaton.atoms,
        merged,
        frozenset(finer[number] for number in automaton.starts),
        automaton.acceptance_sets,
    )
