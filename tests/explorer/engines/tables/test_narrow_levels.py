"""Deep, narrow spaces are expanded many levels at a time, with the results of level-by-level search."""

import pytest
from attrs import evolve, frozen
from testkit.agreement import assert_same_verdicts

from everyway import (
    Faults,
    Limits,
    Message,
    ModelError,
    Node,
    Process,
    Protocol,
    Shared,
    System,
    action,
    always,
    choice,
    durable,
    each,
    never,
    on,
    timeout,
)
from everyway.explorer import Exploration
from everyway.explorer.engines.tables.scout import Scout
from everyway.explorer.engines.tables.search import TableSearch
from everyway.explorer.engines.tables.worker import Worker

TOP = 300


@frozen
class Chase(Shared):
    """``y`` follows ``x``, so levels have up to two states, and a reset leads back to known ones."""

    fails_at: int = -1

    def variables(self):
        return {"x": 0, "y": 0}

    @action
    def lead(self, now):
        if now.x < min(TOP, now.y + 2):
            now.x += 1 // (now.x != self.fails_at)

    @action
    def follow(self, now):
        if now.y < now.x:
            now.y += 1

    @action
    def reset(self, now):
        if now.y % 70 == 69:
            now.x = now.y = 3


@frozen
class Ball(Message):
    number: int


@frozen
class Player(Node):
    seen: int = durable(0)

    @choice
    def serve(self):
        if self.id == "A" and not self.seen:
            return self.become(seen=1).send("B", Ball(2))

    @on(Ball)
    def hit(self, ball, sender):
        after = self.become(seen=ball.number)
        # The channel to C appears late, while levels are being predicted.
        to = "C" if ball.number == 120 else sender
        return after.send(to, Ball(ball.number + 1)) if ball.number < TOP else after


@frozen
class Caller(Process):
    seen: int = durable(0)

    @timeout
    def ask(self):
        if self.id == "A" and not self.calls and self.seen < TOP // 3:
            return self.call("B", Ball(self.seen))

    @on(Ball)
    def receive(self, ball):
        return self.become(seen=ball.number) if self.id == "A" else self.answer(Ball(ball.number + 1))


@frozen
class Trio(Protocol):
    kind: type

    def nodes(self):
        return dict.fromkeys("ABC", self.kind())


@frozen
class Turns(Shared):
    """Interchangeable processes take a lock in turn; with ``remembers`` it notes who came before whom."""

    remembers: bool = False

    def variables(self):
        return {"x": 0, "holder": None, "next": each("pqr", None)}

    def interchangeable(self):
        return ["pqr"]

    @action(who=list("pqr"))
    def take(self, now, who):
        if now.holder is None and now.x < (35 if self.remembers else 100):
            now.holder = who

    @action(who=list("pqr"))
    def release(self, now, who):
        if now.holder == who:
            now.holder, now.x = None, now.x + 1
            if self.remembers:
                others = [other for other in "pqr" if other != who]
                one = now.pick(others)
                [two] = set(others) - {one}
                now.next = {who: one, one: two, two: who}


far = never(lambda state: state.x == 33, name="far")
answered = always(lambda world: world["A"].seen < 80, name="few")
SYSTEMS = {
    "counters": (Chase, far),
    "messages": (lambda: System(Trio(Player)), answered),
    "calls and late timeouts": (lambda: System(Trio(Caller)), answered),
}


@pytest.fixture
def batches(monkeypatch):
    """The sizes of the batches that are expanded."""
    sizes, expand = [], Worker.expand

    def counted(self, numbers, *others):
        sizes.append(len(numbers))
        return expand(self, numbers, *others)

    monkeypatch.setattr(Worker, "expand", counted)
    return sizes


def assert_same_as_the_reference(make, prop, limits=None):
    reference = Exploration(make(), [prop], limits=limits).run()
    tables = TableSearch(make(), [prop], limits=limits).run()
    assert [tables.world(number) for number in range(tables.store.count)] == reference.states
    assert evolve(tables.statistics, seconds=0) == evolve(reference.statistics, seconds=0)
    assert_same_verdicts(reference, tables)
    return tables


@pytest.mark.parametrize("name", SYSTEMS)
def test_many_levels_take_one_batch(name, batches):
    depth = assert_same_as_the_reference(*SYSTEMS[name]).statistics.depth
    assert depth >= TOP
    assert len(batches) < depth / 3


@pytest.mark.parametrize("limits", [Limits(max_depth=131), Limits(max_states=201)])
def test_limits_are_exact(limits):
    assert not assert_same_as_the_reference(Chase, far, limits).is_complete


@pytest.mark.slow
def test_faults_are_predicted():
    assert_same_as_the_reference(lambda: System(Trio(Player), Faults(losses=1)), answered)


@pytest.mark.parametrize(
    "spoil", [lambda states: states[:9] + states[10:], lambda states: states + states[:3]]
)
def test_a_wrong_prediction_changes_no_result(monkeypatch, spoil):
    predict = Scout.predict
    monkeypatch.setattr(Scout, "predict", lambda *arguments: spoil(predict(*arguments)))
    assert_same_as_the_reference(Chase, far, Limits(max_depth=150))


def test_an_error_in_a_predicted_state_is_reported_with_its_schedule():
    messages = []
    for search in (Exploration, TableSearch):
        with pytest.raises(ModelError, match="It occurs in the step after this schedule") as raised:
            search(Chase(fails_at=60)).run()
        messages.append(str(raised.value))
    assert messages[0] == messages[1]


@pytest.mark.slow
@pytest.mark.parametrize("remembers", [False, True])
def test_with_symmetry_the_states_are_those_of_ordinary_batches(remembers, batches):
    predicted = TableSearch(Turns(remembers), [far], symmetry=True).run()
    count = len(batches)
    ordinary = TableSearch(Turns(remembers), [far], symmetry=True, block=64).run()
    assert evolve(predicted.statistics, seconds=0) == evolve(ordinary.statistics, seconds=0)
    assert all(predicted.world(k) == ordinary.world(k) for k in range(ordinary.store.count))
    assert predicted.verdicts()[0].path == ordinary.verdicts()[0].path
    # A cycle of names leaves ties, which the scout does not break.
    assert remembers or count < predicted.statistics.depth / 3


@pytest.mark.sampled(1)
@pytest.mark.parametrize("width", [1, 2, 8])
def test_a_narrow_beam_visits_the_same_states_in_fewer_batches(monkeypatch, batches, width):
    def visited():
        search = TableSearch(Chase(), [], width=width).run()
        return [search.world(number) for number in range(search.store.count)]

    states, count = visited(), len(batches)
    monkeypatch.setattr(TableSearch, "_expand_narrow_levels", lambda _: False)
    assert visited() == states
    assert width < 8 or count < TOP // 2
