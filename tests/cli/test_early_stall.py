"""The automatic search prints a stall without faults at once, and still looks for violations of safety."""

import math

import pytest
from attrs import frozen
from testkit.planning import keep_stages, replace_stage, set_limits

from everyway import Node, Protocol, always, choice, durable, eventually, recoverable, restart
from everyway.cli.terminal import results

pytestmark = pytest.mark.slow

STALL, BUG, LATER = "no progress from here on", "✗ restarts twice at most: violated by", "a later stage"


@frozen
class Candidate(Node):
    can_fail = False
    term: int = durable(0)
    is_leader: bool = durable(False)

    @choice
    def campaign(self):
        return self.become(term=self.term + 1)


@frozen
class Store(Node):
    restarts: int = durable(0)

    @restart
    def recover(self):
        return self.become(restarts=min(self.restarts + 1, 3))


class Lonely(Protocol):
    def nodes(self):
        return {"A": Candidate(), "B": Store()}

    def promises(self):
        return [
            recoverable(lambda world: world["A"].is_leader, name="elected"),
            always(lambda world: world["B"].restarts < 3, name="restarts twice at most"),
        ]


def announce(_):
    print(LATER, file=results())
    return iter(())


@pytest.mark.sampled(1)
@pytest.mark.parametrize("options", [[], ["--quick"]], ids=str)
def test_a_bug_that_follows_the_stall_is_printed_too_and_gets_the_picture(
    everyway, monkeypatch, tmp_path, options
):
    keep_stages(monkeypatch, "single faults", "safety", "cheap cells", "two copies", "more faults")
    replace_stage(monkeypatch, "cheap cells", announce)
    set_limits(monkeypatch, MIN_BUDGET=math.inf)  # no search by rounds
    picture = tmp_path / "run.svg"
    result = everyway("check", f"{__file__}:Lonely", *options, "--on", 1, "--diagram", picture)
    before, after = result.stdout.split(LATER)
    assert [(part.count(STALL), part.count(BUG)) for part in (before, after)] == [(1, 0), (0, 1)]
    assert result.exit_code == 1
    assert "restarts twice at most" in picture.read_text(encoding="utf-8").lower()


class MortalCandidate(Candidate):
    can_fail = True


class Mortal(Protocol):
    def nodes(self):
        return {"A": MortalCandidate()}

    def promises(self):
        return [eventually(lambda world: world["A"].is_leader, name="elected")]


def test_a_bug_of_a_node_that_stays_down_does_not_repeat_the_stall(everyway):
    result = everyway("check", f"{__file__}:Mortal", "--quick", "--on", 1)
    assert (result.exit_code, result.stdout.count(STALL)) == (1, 1)


class LongJob(Lonely):
    def promises(self):
        return [recoverable(lambda world: world["A"].term >= 50_000, name="done")]


def test_a_run_towards_a_large_number_is_not_called_a_probable_bug(everyway):
    result = everyway("check", f"{__file__}:LongJob", "--quick", "--on", 1)
    ending = 'Undecided: "done" stalls without faults, unless it ends near 50,000; check a smaller number.'
    assert (result.exit_code, " ".join(result.stdout.split()).endswith(ending)) == (3, True)


def test_the_stall_ends_a_search_without_other_promises(everyway, monkeypatch):
    replace_stage(monkeypatch, "the table", announce)
    result = everyway("check", f"{__file__}:Lonely", "--quick", "--on", 1, "-p", "elected")
    assert (result.exit_code, result.stdout.count(STALL), LATER in result.stdout) == (3, 1, False)
    assert result.stdout.splitlines()[-1] == 'Probable bug: "elected" stalls without faults.'
