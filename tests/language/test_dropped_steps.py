"""A step that a handler makes and does not return is an error that names the line."""

import inspect

import pytest
from attrs import frozen

from everyway import LATER, Message, ModelError, Process, Protocol, check, choice, restart, volatile


class Ping(Message): ...


@frozen
class Base(Process):
    done: bool = volatile(False)

    def finish(self):
        return self.become(done=True)

    def alternatives(self):
        yield self.become(done=True)


def alone(handler, occasion=choice):
    kind = type("Worker", (Base,), {"act": occasion(handler)})

    class Alone(Protocol):
        def nodes(self):
            return {"A": kind()}

    return Alone()


def become(self):
    self.become(done=True)  # here


def send(self):
    self.send("A", Ping())  # here
    return self.become(done=True)


def call(self):
    self.call("A", Ping())  # here


def answer(self):
    self.answer(Ping())  # here


def stay(self):
    self.stay()  # here


def chain(self):
    self.become(  # here
        done=True,
    ).send("A", Ping())


def extended(self):
    step = self.become(done=True)
    step.send("A", Ping())  # here
    return step


def helper(self):
    self.finish()  # here


def generator(self):
    self.alternatives()  # here


def comprehension(self):
    [self.send(name, Ping()) for name in "A"]  # here


def conditional(self):
    self.finish() if not self.done else None  # here


def assigned(self):
    step = self.finish()  # noqa: F841  # here


def overwritten(self):
    step = self.become(done=True)  # here
    step = self.send("A", Ping())
    return step  # noqa: RET504


def joined(self):
    return self.become(done=True) and self.stay()  # here


def later(self):
    LATER  # noqa: B018  # here


def line_of(handler):
    lines, first = inspect.getsourcelines(handler)
    return first + next(number for number, line in enumerate(lines) if "# here" in line)


@pytest.mark.parametrize(
    "handler",
    [
        *(become, send, call, answer, stay, chain, extended, helper, generator),
        *(comprehension, conditional, assigned, overwritten, joined, later),
    ],
)
def test_a_dropped_step_is_an_error(handler):
    with pytest.raises(ModelError, match=f"test_dropped_steps.py, line {line_of(handler)}, makes a step and"):
        check(alone(handler))


def test_a_dropped_step_is_an_error_even_in_a_handler_that_is_never_called():
    def recover(self):
        self.become(done=False)  # here

    with pytest.raises(ModelError, match=f"line {line_of(recover)}, makes a step and drops it: self.become"):
        check(alone(recover, restart))


def collected(self):
    steps = []
    steps.append(self.finish())
    steps.append(self.stay())
    steps.pop()
    return steps


def built_up(self):
    step = self.become(done=True)
    step = step.because("it is time")
    return step  # noqa: RET504


def with_default(self):
    step = self.stay()
    if not self.done:
        step = self.finish()
    return step


def in_closure(self):
    step = self.finish()
    return (step for _ in range(1))


def on_purpose(self):
    _ = self.stay()
    return self.finish()


@pytest.mark.parametrize("handler", [collected, built_up, with_default, in_closure, on_purpose])
def test_a_step_that_is_used_is_accepted(handler):
    assert check(alone(handler)).statistics.states == 2


def test_a_method_of_the_model_may_have_the_name_of_one_that_makes_a_step():
    class Worker(Base):
        def answer(self, value):
            assert value == 42

        @choice
        def act(self):
            self.answer(42)
            return self.finish()

    class Alone(Protocol):
        def nodes(self):
            return {"A": Worker()}

    assert check(Alone()).statistics.states == 2
