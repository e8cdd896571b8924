"""``climb`` and ``assert_survives``: which faults a protocol survives, and which break it."""

import math
from pathlib import Path
from typing import Any

import pytest
from attrs import evolve, frozen
from testkit.transfer import Account, Careful, Deposit, Transfer

from everyway import (
    ModelError,
    Node,
    NodeId,
    Protocol,
    UsageError,
    always,
    assume,
    choice,
    climb,
    durable,
    on,
    parameter,
    recoverable,
    volatile,
)
from everyway.explorer import Outcome
from everyway.explorer.automatic.frontier.results.progress import stop_after
from everyway.reports.frontier_json import as_json
from everyway.testing import CounterexampleFound, assert_survives


def broken_by(frontier: Any, name: str) -> list[tuple[str, int, bool]]:
    return [(str(one.combination), one.length, one.is_mistake) for one in frontier[name].breaks]


def test_the_smallest_combination_of_faults_is_found() -> None:
    found = climb(Transfer(), within="100s", workers=1)
    assert broken_by(found, "no money from nowhere") == [("1 duplicate", 4, True)]
    assert found.outcome is Outcome.VIOLATED


def test_a_violation_outside_the_assumptions_is_not_a_bug() -> None:
    found = climb(Careful, within="100s", workers=1)
    assert broken_by(found, "no money from nowhere") == [("1 duplicate", 4, False)]
    assert found.outcome is Outcome.HOLDS
    assert not found.mistakes


# A restart can repair a run, so it does not count as one more fault.


@frozen
class Job(Node):
    is_done: bool = durable(False)
    is_ready: bool = volatile(True)

    @choice
    def finish(self) -> Any:
        return None if self.is_done else self.become(is_done=True)


@recoverable
def can_be_done(world: Any) -> bool:
    return bool(world["J"].is_done)


class OneJob(Protocol):
    """A node with a job."""

    def nodes(self) -> dict[str, Node]:
        return {"J": Job()}

    def promises(self) -> Any:
        return [can_be_done]


def search_job(workers: int = 1, **options: Any) -> Any:
    return climb(OneJob(), within=math.inf, max_work=20, workers=workers, **options)


@pytest.fixture(scope="module")
def whole() -> Any:
    return search_job()


def test_as_many_restarts_as_crashes_keep_a_promise_that_a_crash_breaks(whole: Any) -> None:
    assert broken_by(whole, "can be done") == [("1 crash", 1, True)]
    assert {str(one) for one in whole["can be done"].survived} >= {"3 crashes + 3 restarts"}
    assert whole.is_done


# A violation that needs a parameter below its default is not a bug.


@frozen
class Sender(Node):
    tries: int = durable(0)
    has_sent: bool = durable(False)

    @choice
    def send_on(self) -> Any:
        return self.become(tries=self.tries - 1, has_sent=True) if self.tries > 0 else None


@recoverable
def sends(world: Any) -> bool:
    return bool(world["S"].has_sent)


@frozen
class Trying(Protocol):
    tries: int = parameter(1, at_least=0, no_more_than=2)

    def nodes(self) -> dict[str, Node]:
        return {"S": Sender(tries=self.tries)}

    def promises(self) -> Any:
        return [sends]


def test_a_bound_below_its_default_is_not_blamed_on_the_protocol() -> None:
    found = climb(Trying(), within=math.inf, max_work=2, workers=1)
    assert broken_by(found, "sends") == [("1 crash", 1, True)]


@frozen
class Late(Trying):
    """Makes an additional promise with more than one try."""

    def promises(self) -> Any:
        return [sends, *([sends_twice] if self.tries > 1 else [])]


@always
def sends_twice(world: Any) -> bool:
    return not world["S"].has_sent


@pytest.mark.slow
def test_a_promise_that_is_made_only_with_other_parameters_is_checked_there() -> None:
    found = climb(Late(), within=math.inf, max_work=2, workers=1)
    assert broken_by(found, "sends twice") == [("nothing failing (tries = 2)", 1, True)]


# Models that cannot crash, or that raise exceptions.


@frozen
class Forgetful(Node):
    seen: int = 0

    @choice
    def look(self) -> Any:
        return self.become(seen=1) if not self.seen else None


@always
def sees_little(world: Any) -> bool:
    return bool(world["F"].seen < 2)


class Undeclared(Protocol):
    def nodes(self) -> dict[str, Node]:
        return {"F": Forgetful()}

    def promises(self) -> Any:
        return [sees_little]


def test_crashes_are_skipped_if_the_model_does_not_declare_its_durable_fields() -> None:
    found = climb(Undeclared(), within=math.inf, max_work=2, workers=1)
    assert found.outcome is Outcome.UNKNOWN
    assert [notice for notice in found.notices if notice.startswith("no crash was tried: Forgetful.seen")]


@frozen
class Careless(Account):
    @on(Deposit)
    def receive(self, deposit: Deposit) -> Any:
        return self.become(euros=[1][self.euros])


class Fails(Transfer):
    def nodes(self) -> dict[str, Node]:
        return {"ann": Careless(NodeId("bob")), "bob": Careless(NodeId("ann"))}


def test_an_error_in_the_model_ends_the_search() -> None:
    with pytest.raises(ModelError, match="IndexError"):
        climb(Fails(), within=math.inf, max_work=2, workers=1)


def test_invalid_arguments_are_refused() -> None:
    with pytest.raises(UsageError, match="Did you mean 'crashes'"):
        assume(crashs=0)
    with pytest.raises(UsageError, match="unknown unit"):
        climb(Transfer(), within="30y")


@pytest.mark.slow
def test_the_result_does_not_depend_on_the_number_of_processes(whole: Any) -> None:
    for workers in (2, 4):
        assert as_json(search_job(workers)) | {"seconds": 0} == as_json(whole) | {"seconds": 0}


def test_a_resumed_search_ends_like_an_uninterrupted_one(whole: Any, tmp_path: Path) -> None:
    stopped = search_job(checkpoints=tmp_path / "kept", on_progress=stop_after(9, 10**9))
    assert (stopped.checks, stopped.is_interrupted) == (9, True)
    with open(tmp_path / "kept" / "climb.jsonl", "a") as file:
        file.write('["(1, 0')  # truncated by a kill
    done = search_job(checkpoints=tmp_path / "kept", resumes=True)
    assert as_json(done) | {"seconds": 0} == as_json(whole) | {"seconds": 0}


def test_a_folder_belongs_to_one_search(tmp_path: Path) -> None:
    climb(OneJob(), within=0, workers=1, checkpoints=tmp_path)
    with pytest.raises(UsageError, match="is not empty"):
        climb(OneJob(), within=0, workers=1, checkpoints=tmp_path)
    with pytest.raises(UsageError, match="holds a search of another model"):
        climb(Transfer(), within=0, workers=1, checkpoints=tmp_path, resumes=True)


# assert_survives.


def test_assert_survives_returns_the_frontier() -> None:
    found = assert_survives(Transfer(), losses=1, crashes=1, within="60s")
    assert str(found["no money from nowhere"].survived[0]) == "1 loss + 1 crash"


def test_a_failure_names_the_fewest_faults() -> None:
    with pytest.raises(CounterexampleFound, match="broken by 1 duplicate in 4 steps") as raised:
        assert_survives(Transfer(), duplicates=2, losses=1, within="60s")
    assert raised.value.trace is not None


def test_assert_survives_fails_if_the_search_is_incomplete() -> None:
    with pytest.raises(CounterexampleFound, match="not all states could be visited"):
        assert_survives(evolve(Transfer()), losses=3, crashes=2, within=0.0)
