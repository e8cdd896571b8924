"""A step shows what `now.pick` chose."""

from attrs import frozen
from testkit.causes import counterexample
from testkit.terminal_text import to_text

from everyway import Message, Node, Protocol, Shared, action, always, check, choice, durable, on
from everyway.api.views.run_page import page_data


class End(Message): ...


@frozen
class Client(Node):
    has_asked: bool = durable(False)

    @choice
    def ask(self):
        if not self.has_asked:
            return self.become(has_asked=True).send("db", End())


@frozen
class Database(Node):
    code: int = durable(0)

    @on(End)
    def end(self, now):
        outcome = now.pick(["rollback", "hang", "commit"])
        if outcome == "commit":
            return [self.become(code=1), self.become(code=2)]
        if outcome == "rollback":
            return self.become(code=3)


class Transaction(Protocol):
    def variables(self):
        return {"rows": 0}

    def nodes(self):
        return {"client": Client(), "db": Database()}


def run_to(code):
    return counterexample(Transaction(), always(lambda world: world["db"].code != code, name="code"))


def test_an_option_may_have_several_steps_or_none():
    assert [run_to(code).steps[-1].picks for code in (1, 2, 3)] == [("commit",), ("commit",), ("rollback",)]


def test_the_description_has_the_pick_but_the_text_of_stored_schedules_does_not():
    assert [(step.description, step.text) for step in run_to(3).steps] == [
        ("client: ask", "client: ask"),
        ("db receives end from client: end (picks rollback)", "db receives end from client: end"),
    ]


def test_a_description_that_is_shortened_keeps_the_pick():
    assert "db receives end: end (picks rollback)" in to_text(run_to(3), width=66)


class Dice(Shared):
    def variables(self):
        return {"total": 0}

    @action
    def roll(self, now):
        now.total = now.pick([20, 10]) + now.pick(frozenset({1, 2}))


def test_an_action_shows_its_picks_in_order():
    (step,) = counterexample(Dice(), always(lambda state: state.total != 21, name="total")).steps
    assert (step.description, step.text) == ("roll picks 20, then 1", "roll")


def stories_on_page(model):
    data, _ = page_data(check(model, always(lambda state: True, name="anything")))
    return {story for _, _, story, *_ in data["actions"]}


def test_the_run_page_shows_the_picks_of_every_alternative():
    assert stories_on_page(Dice()) == {
        f"roll picks {tens}, then {ones}" for tens in (10, 20) for ones in (1, 2)
    }
    assert "db receives end from client: end (picks rollback)" in stories_on_page(Transaction())
