"""Formula progression along a finite run gives the same verdict as evaluating the whole formula."""

from formulas import formulas, letters
from testkit.random_cases import tried

from everyway.invariants.machinery.progression import Progression
from everyway.invariants.machinery.temporal import truth


@tried(16, 66, formula=formulas, word=letters)
def test_progression_decides_the_formula_wherever_a_run_stops(formula, word):
    progression, left = Progression(formula), 0
    for at, letter in enumerate(word):
        left, is_kept = progression.step(left, letter)
        assert is_kept is truth(formula, word[: at + 1], at)[0]
