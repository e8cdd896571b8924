"""The automaton of a formula accepts exactly the infinite runs on which the formula is true."""

from formulas import formulas, letters
from hypothesis import strategies as st
from testkit.random_cases import tried

from everyway.invariants.machinery.automaton import automaton_of
from everyway.invariants.machinery.fair_runs import violating_ends
from everyway.invariants.machinery.temporal import (
    TRUE,
    Atom,
    Both,
    Either,
    Release,
    Until,
    negated,
    truth,
)


def allows(state, true):
    """Return whether the automaton can be in a state when exactly these atoms are true."""
    return state.required.issubset(true) and state.forbidden.isdisjoint(true)


def accepts(automaton, word, loop):
    """Search all pairs of a position and a state for an accepting cycle, by brute force."""
    positions = range(len(word))
    after = [k + 1 if k + 1 < len(word) else loop for k in positions]
    true = [{k for k, atom in enumerate(automaton.atoms) if atom in letter} for letter in word]
    places = {
        (k, q): [
            (after[k], r)
            for r in automaton.states[q].successors
            if allows(automaton.states[r], true[after[k]])
        ]
        for k in positions
        for q in range(len(automaton.states))
    }

    def reach(begin):
        seen, waiting = set(), list(begin)
        while waiting:
            place = waiting.pop()
            if place not in seen:
                seen.add(place)
                waiting += places[place]
        return seen

    starts = [(0, q) for q in automaton.starts if allows(automaton.states[q], true[0])]
    for place in reach(starts):
        ahead = reach(places[place])
        if place not in ahead:
            continue
        around = {other for other in ahead if place in reach(places[other])}
        seen = set().union(*(automaton.states[q].accepting for _, q in around))
        if len(seen) == automaton.acceptance_sets:
            return True
    return False


@tried(50, 200, formula=formulas, word=letters, data=st.data())
def test_the_automaton_accepts_exactly_the_runs_on_which_the_formula_is_true(formula, word, data):
    loop = data.draw(st.integers(0, len(word) - 1))
    expected = truth(formula, word, loop)[0]
    assert accepts(automaton_of(formula), word, loop) == expected
    assert accepts(automaton_of(negated(formula)), word, loop) is not expected


@tried(50, 200, formula=formulas, word=letters, data=st.data())
def test_unrolling_the_loop_does_not_change_the_truth_value(formula, word, data):
    loop = data.draw(st.integers(0, len(word) - 1))
    longer = [*word, *word[loop:]]
    assert truth(formula, longer, len(word))[: len(word)] == truth(formula, word, loop)


@tried(50, 200, formula=formulas, word=letters)
def test_the_violating_ends_are_those_of_each_prefix_evaluated_alone(formula, word):
    repeating = [letter for letter in word for _ in range(2)]
    expected = [end for end in range(len(repeating)) if not truth(formula, repeating[: end + 1], end)[0]]
    states = [frozenset(atom.name for atom in letter) for letter in repeating]
    assert list(violating_ends(formula, states)) == expected


def naive_truth(formula, word, loop, k, depth):
    """Evaluate a formula by unrolling the run for ``depth`` steps, which must cover the loop twice."""
    after = k + 1 if k + 1 < len(word) else loop
    match formula:
        case Atom(prop, is_negated):
            return (prop in word[k]) is not is_negated
        case Both(left, right):
            return all(naive_truth(part, word, loop, k, depth) for part in (left, right))
        case Either(left, right):
            return any(naive_truth(part, word, loop, k, depth) for part in (left, right))
        case Until(left, right) | Release(left, right):
            is_until = isinstance(formula, Until)
            for _ in range(2 * len(word) + 1):
                now = naive_truth(right, word, loop, k, depth)
                if now is is_until:
                    return is_until
                if naive_truth(left, word, loop, k, depth) is not is_until:
                    return not is_until
                k = k + 1 if k + 1 < len(word) else loop
            return not is_until
    assert after >= 0
    return formula is TRUE


@tried(50, 200, formula=formulas, word=letters, data=st.data())
def test_truth_agrees_with_naive_evaluation(formula, word, data):
    loop = data.draw(st.integers(0, len(word) - 1))
    assert truth(formula, word, loop)[0] == naive_truth(formula, word, loop, 0, 0)
