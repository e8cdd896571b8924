"""The shortcuts in running, repeating and renaming calls of a model agree with their plain versions."""

import random
from functools import partial

import pytest
from attrs import frozen

from everyway import Node, Protocol, Shared, action, always, choice, durable, each
from everyway.explorer.engines.reference.sample import Sample
from everyway.explorer.engines.tables.search import TableSearch
from everyway.explorer.engines.tables.symmetry.action_orbits import ActionOrbits
from everyway.explorer.engines.tables.symmetry.symmetry import NotSymmetricError
from everyway.explorer.mistakes.purity import Purity
from everyway.language.shared import acts, layout_of
from everyway.language.system import System
from everyway.language.variables import run_with_each_pick
from everyway.support.errors import ModelError

NAMES = ("A", "B", "C")
ITEMS = frozenset({0, 1, 2})


@frozen
class Rules(Shared):
    """Each rule is the level that a process needs, and the name of the method that it then calls."""

    rules: tuple[tuple[int, str], ...]

    def variables(self):
        return {"level": each(NAMES, 0), "friends": each(NAMES, frozenset()), "owner": None}

    def interchangeable(self):
        return [NAMES]

    @action(who=NAMES, rule="rules")
    def follow(self, now, who, rule):
        if now.level[who] == rule[0]:
            getattr(self, rule[1])(now, who)

    def rise(self, now, who):
        now.level[who] += 1

    def claim(self, now, who):
        now.owner = who if now.owner is None else None
        now.level[who] = int(now.owner == who)

    def befriend(self, now, who):
        now.friends[who] = frozenset({now.pick(name for name in NAMES if name != who)})

    def wait(self, now, who):
        if any(now.level[name] > now.level[who] for name in NAMES):
            now.owner = now.pick(now.friends[who])

    def favour(self, now, who):
        if now.owner == "C":
            now.level[who] = 0

    def choose_first(self, now, who):
        now.owner = next((name for name in NAMES if now.level[name] == 1), None)


def draw_rules(seed):
    rng = random.Random(seed)
    methods = ["rise", "claim", "befriend", "wait", "wait", "favour", "choose_first"]
    return Rules(((0, "rise"), *[(rng.randrange(2), rng.choice(methods)) for _ in range(3)]))


@pytest.mark.parametrize("seed", range(10))
def test_a_reused_view_gives_the_steps_of_fresh_views(seed):
    model, rng = draw_rules(seed), random.Random(seed)
    layout, state = layout_of(model)[0], next(model.initial())
    for _ in range(20):
        expected = [
            (act.arguments, picks, state.after(now._writes))
            for act in acts(model)
            for picks, _, now in run_with_each_pick(
                layout, state._read, lambda now, act=act: model.follow(now, *act.arguments)
            )
            if now._writes
        ]
        assert [(act.arguments, act.picks, after) for act, after in model.steps(state)] == expected
        state = rng.choice(expected)[2] if expected else state


def test_orbits_of_numbers_give_the_queries_and_errors_of_the_general_check(monkeypatch):
    def check_generally(self, act, values):
        tables = self.symmetry.tables
        seen = frozenset(tables.layout.entry(*one) for one in values.items())
        return self.symmetry.check_act(act.name, (act.arguments, seen), partial(tables._writes, act))

    def search(seed):
        search = TableSearch(draw_rules(seed), symmetry=True)
        try:
            search.run()
        except NotSymmetricError as error:
            return str(error), search.model.journal
        return search.statistics.states, search.model.journal

    found = list(map(search, range(12)))
    monkeypatch.setattr(ActionOrbits, "check", check_generally)
    assert found == list(map(search, range(12)))
    assert {type(result) for result, _ in found} == {int, str}


def compute(way):
    """Return 0 in this process and in sorted order. The last two ways depend on the order of a set."""
    if way == "no set":
        return 0
    if way == "sum":
        return sum(ITEMS) - 3
    order = list(ITEMS)
    return order[0] if way == "first" else order[1] - 1  # the middle item is the same backwards


@frozen
class Counters(Shared):
    ways: tuple[str, ...]

    def variables(self):
        return {"count": each(range(2), 0)}

    @action(i=range(2))
    def step(self, now, i):
        if (count := now.count[i]) < 2:
            now.count[i] += 1 + compute(self.ways[2 * i + count])


@frozen
class Counter(Node):
    ways: tuple[str, ...]
    count: int = durable(0)

    @choice
    def step(self):
        if self.count < len(self.ways):
            return self.become(count=self.count + 1 + compute(self.ways[self.count]))
        return None


@frozen
class Counting(Protocol):
    ways: tuple[str, ...]

    def nodes(self):
        return {"N": Counter(self.ways)}


def in_actions(ways):
    return Counters(ways), []


def in_handlers(ways):
    return System(Counting(ways)), []


def in_a_property(ways):
    def is_zero(state):
        return compute(ways[sum(state.count.values()) % len(ways)]) == 0

    return Counters(("no set",) * 4), [always(is_zero)]


@pytest.mark.parametrize("make", [in_actions, in_handlers, in_a_property])
@pytest.mark.parametrize("seed", range(12))
def test_any_call_that_depends_on_set_order_is_found_among_others(make, seed):
    rng = random.Random(seed)
    ways = [rng.choice(["no set", "no set", "sum"]) for _ in range(4)]
    ways[seed % 4] = ("no set", "first", "middle")[seed % 3]
    system, properties = make(tuple(ways))

    def confirm():
        Purity(system, properties).confirm(Sample(system).draw(1_000).with_steps())

    if seed % 3 == 0:
        confirm()
    else:
        with pytest.raises(ModelError) as raised:
            confirm()
        assert raised.value.code == "impure"
