"""A pass says how many of the named faults fitted into its bound, if the bound has kept out the others."""

import pytest
from attrs import frozen

from everyway import Message, Node, Outcome, Protocol, always, check, climb, durable, on, restart, timeout
from everyway.explorer.conclusion import fitted_faults
from everyway.testing import CounterexampleFound, assert_holds, assert_survives

BOUND = "client.attempt=2"
NOTICE = "only 2 of the 5 losses fitted into the bound; try client.attempt=5"
ASKED = always(lambda world: world["client"].attempt > 0 or not world["client"].is_done, name="asked")


class Attempt(Message):
    number: int


@frozen
class Client(Node):
    attempt: int = durable(0)
    is_done: bool = durable(False)

    @timeout
    def ask(self):
        if not self.is_done:
            return self.become(attempt=self.attempt + 1).send("server", Attempt(self.attempt + 1))

    @restart
    def skip_attempt(self):
        return self.become(attempt=self.attempt + 1)

    @on(Attempt)
    def finish(self):
        return self.become(is_done=True)


class Server(Node):
    can_crash = False

    @on(Attempt)
    def answer(self, attempt):
        return self.send("client", attempt)


class Retries(Protocol):
    def nodes(self):
        return {"client": Client(), "server": Server()}


def notices_of(result):
    return [one.text.partition(";")[0] for one in result.findings if one.code == "faults-beyond-bound"]


@pytest.mark.parametrize(
    ("faults", "counts"),
    [
        ({"losses": 3}, ["2 of the 3 losses"]),
        ({"losses": 1_000}, ["2 of the 1000 losses"]),
        ({"premature": 4}, ["2 of the 4 early timeouts"]),
        ({"crashes": 5, "restarts": 5}, ["3 of the 5 crashes", "3 of the 5 restarts"]),
        ({"losses": 2}, []),
        ({"losses": "any"}, []),
        ({"losses": 2, "crashes": 3}, []),  # only one node can crash, in any bound
    ],
    ids=str,
)
def test_the_notice_counts_the_faults_that_fit(faults, counts):
    report = check(Retries(), ASKED, bound=BOUND, **faults)
    assert notices_of(report) == [f"only {count} fitted into the bound" for count in counts]


@pytest.mark.parametrize(
    "route", [{"engine": "reference"}, {"engine": "diagrams"}, {"reduce": True}], ids=str
)
def test_every_engine_gives_the_notice(route):
    assert NOTICE in [one.text for one in check(Retries(), ASKED, bound=BOUND, losses=5, **route).notices]


@pytest.mark.parametrize("assertion", [assert_holds, assert_survives])
@pytest.mark.filterwarnings("ignore::everyway.testing.AssumptionWarning")
def test_a_strict_assertion_fails(assertion):
    assertion(Retries(), ASKED, bound=BOUND, losses=2, strict=True)
    with pytest.raises(CounterexampleFound, match=NOTICE):
        assertion(Retries(), ASKED, bound=BOUND, losses=5, strict=True)


@pytest.mark.slow
def test_the_automatic_search_counts_the_given_faults():
    found = climb(Retries(), ASKED, bound=BOUND, losses=5, strict=True, max_work=0.3, workers=1)
    assert (NOTICE in found.notices, found.outcome) == (True, Outcome.VIOLATED)


def test_losing_a_duplicate_does_not_hide_the_notice():
    report = check(Retries(), ASKED, bound=BOUND, losses=3, duplicates=1)
    assert notices_of(report) == ["without other faults, only 2 of the 3 losses fitted into the bound"]
    assert notices_of(check(Retries(), ASKED, bound=BOUND, losses=2, duplicates=2)) == []


def test_the_models_own_boundary_counts_as_a_bound():
    class Pruned(Retries):
        def within_boundary(self, world):
            return world["client"].attempt <= 2

    assert notices_of(check(Pruned(), ASKED, losses=5)) == [
        "only 2 of the 5 losses fitted into within_boundary"
    ]


@pytest.mark.parametrize(
    ("in_all", "expected"), [(2, []), (3, ["only 2 of the 5 losses fitted into the bound"])]
)
def test_a_search_corrects_the_count_of_the_random_runs(monkeypatch, in_all, expected):
    monkeypatch.setattr(fitted_faults, "_sample_runs", lambda *_: fitted_faults._MostFaults(0, in_all))
    assert notices_of(check(Retries(), ASKED, bound=BOUND, losses=5)) == expected


def test_random_runs_that_are_cut_short_leave_no_strict_pass(monkeypatch):
    monkeypatch.setattr(fitted_faults, "try_until", lambda *_: None)
    report = check(Retries(), ASKED, bound=BOUND, losses=5, strict=True)
    assert notices_of(report) == [
        "there was no time or memory left to test whether 5 losses fit into the bound"
    ]
    assert report.fails_on_notices
