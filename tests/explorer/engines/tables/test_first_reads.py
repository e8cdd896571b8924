"""An action is called for the values that it reads, whatever the order of the variables and whatever it picks."""

import random
from collections import Counter
from unittest import mock

import pytest
from attrs import frozen

from everyway import Limits, Shared, action, each
from everyway.explorer import Exploration
from everyway.explorer.engines.tables.search import TableSearch
from everyway.language.shared import ActionRunner


class JournalLast(Shared):
    def variables(self):
        return {"lamp": 0, "journal": ()}

    @action(mark=["in", "out"])
    def record(self, now, mark):
        if len(now.journal) < 4:
            now.journal += (mark,)

    @action
    def switch(self, now):
        now.lamp = (now.lamp + 1) % 3

    @action
    def clear(self, now):
        now.journal = ()


class JournalFirst(JournalLast):
    def variables(self):
        return dict(reversed(super().variables().items()))


def calls(model):
    with mock.patch.object(ActionRunner, "outcomes", autospec=True, side_effect=ActionRunner.outcomes) as run:
        assert TableSearch(model).run().statistics.states == 3 * 31
    return Counter(call.args[1].name for call in run.call_args_list)


def test_an_action_is_called_to_find_its_first_read_and_then_once_for_each_value():
    assert (
        calls(JournalFirst()) == calls(JournalLast()) == {"record": 2 + 2 * 31, "switch": 1 + 3, "clear": 2}
    )


class Upgrade(Shared):
    def variables(self):
        return {"stage": each(range(6), 0)}

    @action
    def advance(self, now):
        host = now.pick(range(6))
        if now.stage[host] < 3:
            now.stage[host] += 1


def test_each_option_of_a_pick_has_its_own_lookups():
    search = TableSearch(Upgrade()).run()
    assert search.statistics.states == 4**6
    assert len(search.model.journal) < 50


class UpgradeInATuple(Shared):
    def variables(self):
        return {"stage": (0,) * 6}

    @action(host=range(6))
    def advance(self, now, host):
        now.stage = (*now.stage[:host], min(3, now.stage[host] + 1), *now.stage[host + 1 :])


def test_the_advice_for_a_tuple_of_fixed_length_is_to_split_it():
    search = TableSearch(UpgradeInATuple(), limits=Limits(max_states=1_100)).run()
    assert search.statistics.bottleneck.advice.startswith("split a collection with each()")


@frozen
class Programs(Shared):
    """Each action is a sequence of instructions, which work on one register."""

    programs: tuple

    def variables(self):
        return {"cell": each(range(3), 0)}

    @action(program="programs")
    def run(self, now, program):
        register = 0
        for instruction, operand in program:
            cell = (register + operand) % 3
            if instruction == "pick":
                register = now.pick(range((register + operand + 1) % 4))
            elif instruction == "read":
                register += now.cell[cell]
            elif instruction == "write":
                now.cell[cell] = (register + 1) % 3
            elif register == operand:
                return


@pytest.mark.parametrize("seed", range(25))
def test_random_picks_reads_and_writes_give_the_steps_of_the_reference(seed):
    rng = random.Random(seed)
    instructions = ["pick", "pick", "read", "read", "write", "write", "stop"]
    programs = [tuple((rng.choice(instructions), rng.randrange(3)) for _ in range(6)) for _ in range(3)]
    model = Programs(tuple(programs))
    reference, tables = Exploration(model).run(), TableSearch(model).run()
    assert tables.statistics.transitions == reference.statistics.transitions
    steps = tables.worker.expander.steps(tables.store.read("rows", slice(0, tables.store.count)))
    actions = [tables.model.actions[move] for move in steps.moves]
    assert list(zip(actions, map(tables.tables.world, steps.rows), strict=True)) == [
        step for state in reference.states for step in model.steps(state)
    ]
