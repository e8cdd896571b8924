"""Formulas: their text, their value in a structure, and their translation to z3."""

import itertools
import random

import pytest
from testkit.small_vocabulary import WORLD, Node, Rank, a, b, done, has, likes, m, n

from everyway.proofs.catalogue import THEOREMS
from everyway.proofs.induction.translation import Translation
from everyway.proofs.language import (
    FALSE,
    TRUE,
    Structure,
    after,
    all_of,
    any_of,
    empty,
    exists,
    for_all,
    format_formula,
    given,
    never,
)
from everyway.proofs.language.substitution import named, substitute
from everyway.proofs.solver import Answer, SolverLimits, ask, check, new_solver

likes.__set_name__(object, "likes")
has.__set_name__(object, "has")
done.__set_name__(object, "done")


@pytest.mark.parametrize(
    ("formula", "words"),
    [
        (likes(n, m), "likes(n, m)"),
        (done(), "done"),
        (~done(), "¬done"),
        (n == m, "n = m"),
        (n != m, "n ≠ m"),
        (a < b, "a < b"),
        (b > a, "a < b"),
        (a <= b, "a ≤ b"),
        (a >= b, "b ≤ a"),
        (~(a <= b), "b < a"),
        (done() & likes(n, m) & (n == m), "done ∧ likes(n, m) ∧ n = m"),
        (done() | likes(n, m) & (n == m), "done ∨ likes(n, m) ∧ n = m"),
        ((done() | likes(n, m)) & (n == m), "(done ∨ likes(n, m)) ∧ n = m"),
        (given(done(), n == m).then(likes(n, m)), "done ∧ n = m ⇒ likes(n, m)"),
        (given(done()).then(done(), n == m), "done ⇒ done ∧ n = m"),
        (done().implies(done()).implies(done()), "(done ⇒ done) ⇒ done"),
        (never(done(), n == m), "¬(done ∧ n = m)"),
        (done().iff(n == m), "done ⇔ n = m"),
        (for_all(Node, lambda x: likes(x, x)), "∀ node x: likes(x, x)"),
        (exists(Rank, Rank, Node, lambda u, v, x: u < v), "∃ rank u, v, node x: u < v"),
        (done() & exists(Node, lambda x: likes(x, n)), "done ∧ (∃ node x: likes(x, n))"),
        (empty(likes, done), "(∀ node n1, n2: ¬likes(n1, n2)) ∧ ¬done"),
        (all_of(), "true"),
        (any_of(), "false"),
        (any_of(done()), "done"),
    ],
)
def test_a_formula_reads_as_in_a_paper(formula, words):
    assert str(formula) == words


def test_a_formula_can_be_printed_in_ascii():
    formula = for_all(Node, lambda x: given(likes(x, n), x != n).then(~done() | (a <= b)))
    assert (
        format_formula(formula, ascii_only=True)
        == "forall node x: likes(x, n) and x != n => not done or a <= b"
    )


def test_elements_can_be_substituted_into_a_formula():
    formula = given(has(n, a), has(m, b)).then(exists(Node, lambda x: likes(x, n)), (n == m) | (a < b))
    shown = substitute(formula, named({n: "n1", m: "n2", a: "r1", b: "r2"}))
    assert str(shown) == "has(n1, r1) ∧ has(n2, r2) ⇒ (∃ node x: likes(x, n1)) ∧ (n1 = n2 ∨ r1 < r2)"


@pytest.mark.parametrize(
    ("formula", "holds"),
    [
        (TRUE, True),
        (FALSE, False),
        (done(), False),
        (for_all(Node, lambda u: exists(Node, lambda v: likes(u, v))), True),
        (exists(Node, lambda v: for_all(Node, lambda u: likes(u, v))), True),
        (exists(Node, lambda v: for_all(Node, lambda u: likes(v, u))), False),
        (for_all(Rank, Rank, lambda u, v: any_of(u < v, u == v, v < u)), True),
        (exists(Rank, Rank, lambda u, v: (u < v) & has(Node("k"), v)), None),
        (for_all(Node, lambda u: likes(u, u).iff(~exists(Rank, lambda v: has(u, v)))), True),
        (given(done()).then(FALSE), True),
    ],
)
def test_a_formula_is_true_or_false_of_a_structure(formula, holds):
    if holds is None:
        with pytest.raises(Exception, match="variable k is not bound by a quantifier"):
            WORLD.holds(formula)
    else:
        assert WORLD.holds(formula) is holds


def test_the_first_elements_that_break_a_formula_are_named():
    formula = for_all(Node, Rank, lambda u, v: given(has(u, v)).then(likes(u, u)))
    broken = WORLD.broken(formula)
    assert {variable.name: element for variable, element in broken.items()} == {"u": "x", "v": 3}
    assert WORLD.broken(for_all(Node, lambda u: u == u)) is None


def random_state(specification, source, size=2):
    """Return a state with ``size`` elements of each sort and random relations."""
    elements = {
        kind: tuple(f"{kind.initial()}{number}" for number in range(size)) for kind in specification.sorts
    }
    relations = {
        relation.name: frozenset(
            chosen
            for chosen in itertools.product(*(elements[kind] for kind in relation.sorts))
            if source.random() < 0.5
        )
        for relation in specification.relations
    }
    functions = {
        function.name: {
            chosen: source.choice(elements[function.to])
            for chosen in itertools.product(*(elements[kind] for kind in function.sorts))
        }
        for function in specification.functions
    }
    return Structure(elements, relations, functions)


def as_facts(translation, state):
    """Return z3 formulas that determine a state completely, and z3 constants for its elements."""
    z3, facts, constants = translation.z3, [], {}
    for kind, elements in state.elements.items():
        own = {element: translation.new(kind, element) for element in elements}
        x = translation.new(kind, "x")
        facts += [z3.Distinct(list(own.values())), z3.ForAll([x], z3.Or([x == one for one in own.values()]))]
        constants |= {(kind, element): constant for element, constant in own.items()}
        if kind.is_ordered:
            facts += [
                translation.less[kind](own[one], own[other])
                for one, other in itertools.combinations(elements, 2)
            ]
    for relation in translation.specification.relations:
        for chosen in itertools.product(*(state.elements[kind] for kind in relation.sorts)):
            own = [constants[pair] for pair in zip(relation.sorts, chosen, strict=True)]
            atom = translation.symbols[relation.name](*own)
            facts.append(atom if chosen in state.relations[relation.name] else z3.Not(atom))
    for function in translation.specification.functions:
        for chosen, value in state.functions[function.name].items():
            own = [constants[pair] for pair in zip(function.sorts, chosen, strict=True)]
            facts.append(translation.symbols[function.name](*own) == constants[function.to, value])
    return facts, constants


@pytest.mark.parametrize("name", ["paxos", "raft", "split-brain", "register", "fencing"])
def test_z3_and_direct_evaluation_agree_before_and_after_a_step(name):
    """Compare every conjunct in a random state, and in its successor under each action."""
    specification = THEOREMS[name].load().specification()
    source = random.Random(f"{name} 7")
    translation = Translation(specification)
    orders = translation.background[: 3 * sum(kind.is_ordered for kind in specification.sorts)]
    state = random_state(specification, source)
    facts, constants = as_facts(translation, state)
    assert ask(translation.context, [*orders, *facts], SolverLimits()).answer is Answer.SAT
    conjuncts = (*specification.lemmas, *specification.goals, *specification.axioms)
    claims = []
    for conjunct in conjuncts:
        claims.append((translation.formula(conjunct.formula), state.holds(conjunct.formula)))
    for action in specification.actions:
        chosen = {v: source.choice(state.elements[type(v)]) for v in action.parameters}
        terms = {v: constants[type(v), element] for v, element in chosen.items()}
        following = after(state, action, chosen)
        claims.append((translation.formula(action.step.guard, terms), state.holds(action.step.guard, chosen)))
        for conjunct in conjuncts:
            translated = translation.formula(conjunct.formula, terms, action.step)
            claims.append((translated, following.holds(conjunct.formula)))
    assert {holds for _, holds in claims} == {True, False}
    solver = new_solver(translation.context, SolverLimits())
    solver.add(*orders, *facts)
    for claim, holds in claims:
        solver.push()
        solver.add(translation.z3.Not(claim) if holds else claim)
        assert check(solver).answer is Answer.UNSAT
        solver.pop()
