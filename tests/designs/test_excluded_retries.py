"""A pass within a bound that everyway has chosen covers a retry, even if all other reasons to raise it are absent."""

import math

import pytest
from attrs import frozen
from testkit.hidden_bugs import Ballot, Ballots, Candidate, Follower
from testkit.planning import keep_stages

from everyway import Outcome, always, climb, durable, on


@frozen
class Voter(Follower):
    is_split: bool = durable(False)
    changes_vote: bool = False

    @on(Ballot)
    def follow(self, ballot):
        is_split = self.is_split or (self.changes_vote and 0 < ballot.term < self.term)
        return self.become(term=max(self.term, ballot.term), is_split=is_split)


@frozen
class Right(Ballots):
    changes_vote = False

    def nodes(self):
        return {"voter": Candidate(), "follower": Voter(changes_vote=self.changes_vote)}

    def promises(self):
        return [always(lambda world: not world["follower"].is_split, name="safe")]


class Wrong(Right):
    changes_vote = True


@pytest.fixture(autouse=True)
def _lowest_bound(monkeypatch):
    """Make the first bound as low as that of a large model."""
    monkeypatch.setattr("everyway.explorer.automatic.frontier.knowledge.bounding.FIRST_RISES", 1)


def search(model):
    return climb(model, within=math.inf, max_work=5, workers=1, quick=True)


def test_the_bound_rises_until_a_retry_fits(monkeypatch):
    keep_stages(monkeypatch, "single faults", "cheap cells", "smaller bounds")
    found = search(Right())
    assert (found.outcome, dict(found.bound.limits)["voter.term"]) == (Outcome.HOLDS, 3)
    assert search(Wrong()).outcome is Outcome.VIOLATED


def test_the_pass_is_undecided_if_the_bound_cannot_rise(monkeypatch):
    keep_stages(monkeypatch, "single faults", "cheap cells")
    [standing] = search(Right()).standings
    assert (standing.outcome, standing.why[:28]) == (Outcome.UNKNOWN, "no retry of Ballot fits into")
