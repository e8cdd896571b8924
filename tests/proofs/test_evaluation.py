"""Bit-parallel evaluation agrees with direct evaluation and with z3."""

import itertools

import pytest
from hypothesis import assume
from hypothesis import strategies as st
from sample_theory import ELEMENTS, SPECIFICATION, THEORY, Level, Node, formulas, structures
from testkit.random_cases import tried

from everyway.language import UsageError
from everyway.proofs.bridge.evaluation import compile_formula
from everyway.proofs.bridge.grounding import Grounding
from everyway.proofs.bridge.refinement import to_columns
from everyway.proofs.induction.translation import Translation
from everyway.proofs.language import exists, for_all, steps
from everyway.proofs.language.syntax import ForAll

TRANSLATION = Translation(SPECIFICATION)


@tried(12, 50, formula=formulas(), several=st.lists(structures(), min_size=1, max_size=5))
def test_a_column_agrees_with_direct_evaluation_of_each_structure(formula, several):
    column = compile_formula(formula, ELEMENTS)(to_columns(several))
    assert [bool(column >> k & 1) for k in range(len(several))] == [one.holds(formula) for one in several]
    assert column >> len(several) == 0


ONE, OTHER, HEIGHT = Node("one"), Node("other"), Level("height")


@tried(5, 20, formula=formulas((ONE, OTHER), (HEIGHT,), depth=3), structure=structures())
def test_parameters_are_bound_at_each_call(formula, structure):
    asked = compile_formula(formula, ELEMENTS, [ONE, OTHER, HEIGHT])
    for a, b, t in itertools.product(ELEMENTS[Node], ELEMENTS[Node], ELEMENTS[Level]):
        expected = structure.holds(formula, {ONE: a, OTHER: b, HEIGHT: t})
        assert asked(to_columns([structure]), a, b, t) == int(expected)


@tried(5, 20, formula=formulas(depth=3), structure=structures())
def test_a_column_agrees_with_z3(formula, structure):
    z3, context = TRANSLATION.z3, TRANSLATION.context
    solver = z3.SimpleSolver(ctx=context)
    constants = {}
    for kind, elements in ELEMENTS.items():
        mine = [TRANSLATION.new(kind, str(element)) for element in elements]
        constants |= {(kind, element): one for element, one in zip(elements, mine, strict=True)}
        x = TRANSLATION.new(kind, "x")
        solver.add(z3.Distinct(mine), z3.ForAll([x], z3.Or([x == one for one in mine])))
        if kind.is_ordered:
            less = TRANSLATION.less[kind]
            for one, other in itertools.product(range(len(mine)), repeat=2):
                solver.add(less(mine[one], mine[other]) == (one < other))
    for relation in SPECIFICATION.relations:
        for chosen in itertools.product(*(ELEMENTS[kind] for kind in relation.sorts)):
            terms = [constants[kind, element] for kind, element in zip(relation.sorts, chosen, strict=True)]
            holds = chosen in structure.tuples(relation.name)
            solver.add(TRANSLATION.symbols[relation.name](*terms) == z3.BoolVal(holds, context))
    for function in SPECIFICATION.functions:
        for chosen, value in structure.functions[function.name].items():
            terms = [constants[kind, element] for kind, element in zip(function.sorts, chosen, strict=True)]
            solver.add(TRANSLATION.symbols[function.name](*terms) == constants[function.to, value])
    solver.add(TRANSLATION.formula(formula))
    column = compile_formula(formula, ELEMENTS)(to_columns([structure]))
    assert str(solver.check()) == ("sat" if column else "unsat")


@tried(5, 20, structure=structures(), data=st.data())
def test_ground_actions_agree_with_the_reference_semantics(structure, data):
    grounding = Grounding(SPECIFICATION, ELEMENTS)
    taken = list(steps(SPECIFICATION, structure))
    others = data.draw(st.lists(structures(), max_size=2))
    goals = [after for _, _, after in taken] + [
        type(structure)(
            other.elements,
            {**other.relations, "neighbour": structure.relations["neighbour"]},
            other.functions,
        )
        for other in others
    ]
    assume(goals)
    before, after = to_columns([structure] * len(goals)), to_columns(goals)
    for name in ("mark", "rise", "clear"):
        found = set()
        for moves, column in grounding.taken(before, after, (name,)):
            found |= {(moves[0].values, k) for k in range(len(goals)) if column >> k & 1}
        expected = {
            (tuple(values.values()), k)
            for action, values, there in taken
            if action.name == name
            for k, goal in enumerate(goals)
            if goal == there
        }
        assert found == expected


@tried(3, 10, structure=structures())
def test_a_sequence_of_two_actions_is_recognised(structure):
    grounding = Grounding(SPECIFICATION, ELEMENTS)
    reached = {}
    for first, values, there in steps(SPECIFICATION, structure):
        for second, more, beyond in steps(SPECIFICATION, there):
            if (first.name, second.name) == ("rise", "mark"):
                reached.setdefault((tuple(values.values()), tuple(more.values())), beyond)
    for (one, other), beyond in list(reached.items())[:6]:
        before, after = to_columns([structure]), to_columns([beyond])
        found = {
            (moves[0].values, moves[1].values)
            for moves, column in grounding.taken(before, after, ("rise", "mark"))
            if column
        }
        assert (one, other) in found
        assert {key for key, there in reached.items() if there == beyond} <= found


def test_a_variable_may_be_bound_again_inside():
    n = Node("n")
    inner = ForAll((n,), THEORY.marked(n))
    formula = exists(Node, lambda m: inner & ~THEORY.neighbour(m, m)) & inner
    nested = ForAll((n,), inner | THEORY.marked(n))
    structure = to_columns([_with(marked={("a",)}), _with(marked={("a",), ("b",), ("c",)})])
    assert compile_formula(formula, ELEMENTS)(structure) == 0b10
    assert compile_formula(nested, ELEMENTS)(structure) == 0b10


def _with(**relations):
    from everyway.proofs.language import Structure

    empty = {relation.name: frozenset() for relation in SPECIFICATION.relations}
    given = {name: frozenset(tuples) for name, tuples in relations.items()}
    functions = {"level": {(node,): 1 for node in ELEMENTS[Node]}, "top": {(): 1}}
    return Structure(ELEMENTS, empty | given, functions)


def test_invalid_formulas_and_arguments_are_rejected():
    with pytest.raises(
        UsageError, match="no elements are given for the sort node; sorts with elements: level"
    ):
        compile_formula(for_all(Node, lambda n: THEORY.marked(n)), {Level: (1,)})
    with pytest.raises(UsageError, match=r"the variable n \(node\) is neither bound nor given"):
        compile_formula(THEORY.marked(Node("n")), ELEMENTS)
    with pytest.raises(UsageError, match="wrong number of elements for the formula: expected 0, got 1"):
        compile_formula(THEORY.flag(), ELEMENTS)(to_columns([_with()]), "a")
