"""Random models with shared variables, and their promises."""

from attrs import frozen
from hypothesis import strategies as st

from everyway import Shared, always, every_step, leads_to, possible, recoverable
from everyway.language import action, each, one_of

CELLS = 4


@frozen
class Rule:
    """If some cells have these values, others are written."""

    reads: tuple[tuple[int, int], ...]
    writes: tuple[tuple[int, int], ...]
    picks: bool


@frozen
class Ruled(Shared):
    rules: tuple[Rule, ...]
    firsts: tuple[int, ...]

    def variables(self):
        return {"cells": each(range(CELLS), one_of(*self.firsts))}

    @action(number="numbers")
    def follow(self, now, number):
        rule = self.rules[number]
        if all(now.cells[place] == value for place, value in rule.reads):
            for place, value in rule.writes:
                now.cells[place] = now.pick((value, now.cells[0])) if rule.picks else value

    @property
    def numbers(self):
        return range(len(self.rules))


cells = st.lists(st.tuples(st.integers(0, CELLS - 1), st.integers(0, 2)), max_size=3).map(tuple)
rules = st.lists(st.builds(Rule, cells, cells, st.booleans()), min_size=1, max_size=7).map(tuple)


def promises():
    return [
        always(lambda state: state.cells[1] + state.cells[2] < 4, name="small"),
        always(lambda state: state.cells[0] == 0, name="at first", when=lambda state: state.cells[3] == 1),
        possible(lambda state: sum(state.cells.values()) == 5, name="five"),
        recoverable(lambda state: state.cells[0] == 1, name="back"),
        every_step(
            lambda before, act, after: before.cells[2] <= after.cells[2] or act.arguments == (0,),
            name="grows",
        ),
        leads_to(lambda state: state.cells[1] == 1, lambda state: state.cells[2] == 2, name="leads"),
    ]
