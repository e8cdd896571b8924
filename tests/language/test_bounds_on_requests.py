"""A bound on a field of which each request has its own copy limits every copy."""

import math

import pytest
from attrs import frozen
from testkit.one_search import one_search

from everyway import (
    Message,
    ModelError,
    Outcome,
    Process,
    Protocol,
    System,
    always,
    check,
    choice,
    climb,
    durable,
    on,
    recoverable,
    volatile,
)
from everyway.language.boundary import parts_of


class Job(Message): ...


class Write(Message): ...


class Written(Message): ...


class Busy(Message): ...


@frozen
class Client(Process):
    can_fail = False
    has_asked: bool = durable(False)

    @choice
    def ask(self):
        if not self.has_asked:
            return self.become(has_asked=True).call("api", Job())

    @on(Written)
    def finish(self):
        return self.stay()


@frozen
class Api(Process):
    can_fail = False
    workers = 2
    attempt: int = volatile(0)

    @on(Job, Busy)
    def write(self):
        return self.become(attempt=self.attempt + 1).call("db", Write())

    @on(Written)
    def finish(self):
        return self.become(attempt=0).answer(Written())


@frozen
class Db(Process):
    can_fail = False
    rows: int = durable(0)

    @on(Write)
    def write(self):
        yield self.become(rows=self.rows + 1).answer(Written())
        yield self.answer(Busy())


class Retries(Protocol):
    def nodes(self):
        return {"ann": Client(), "bob": Client(), "api": Api(), "db": Db()}

    def promises(self):
        return [
            always(lambda world: world["db"].rows <= 2, name="one row each"),
            recoverable(lambda world: world["db"].rows == 2, name="written"),
        ]


def test_the_size_is_that_of_the_largest_copy():
    parts = parts_of(System(Retries()))
    api = Api(attempt=1, other_workers=(("bob", frozenset({"db"}), 5),))
    assert parts.measure("api.attempt")({"api": api}) == 5
    assert [name for name in parts.names() if "worker" in name] == []


@pytest.mark.sampled(1)
@pytest.mark.parametrize("options", [{}, {"engine": "reference"}, {"reduce": True}], ids=str)
def test_a_given_bound_ends_the_search(options):
    assert check(Retries(), bound="api.attempt=2", crashes=0, **options).outcome is Outcome.HOLDS


def test_the_engines_visit_the_same_states():
    reports = [
        one_search(Retries(), bound="api.attempt=2", engine=engine) for engine in ("auto", "reference")
    ]
    assert reports[0].statistics.states == reports[1].statistics.states


@pytest.mark.slow
def test_the_automatic_search_chooses_the_bound():
    found = climb(Retries(), "one row each", within=math.inf, max_work=3, workers=1, quick=True)
    assert (found.outcome, [name for name, _ in found.bound.limits]) == (Outcome.HOLDS, ["api.attempt"])


def test_a_bound_does_not_let_a_promise_read_the_field_of_one_request():
    idle = recoverable(lambda world: not world["api"].attempt, name="idle")
    with pytest.raises(ModelError, match=r"it reads Api\.attempt, but requests to Api overlap"):
        check(Retries(), idle, bound="api.attempt=2")


def test_a_boundary_that_reads_the_field_of_one_request_is_told_of_the_bound():
    class Limited(Retries):
        def within_boundary(self, world):
            return world["api"].attempt <= 2

    with pytest.raises(ModelError, match=r"--bound api\.attempt="):
        check(Limited())
