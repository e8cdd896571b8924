"""``@suspect(after=...)``: when a silent peer is suspected. The borders in these tests are worked out by hand."""

import pytest
from attrs import frozen
from testkit.one_search import one_search

from everyway import (
    Faults,
    ModelError,
    Node,
    Outcome,
    Protocol,
    System,
    Timing,
    UsageError,
    always_eventually,
    durable,
    never,
    recoverable,
    suspect,
    timeout,
)
from everyway.api.schedules import follow
from everyway.explorer.engines.timed import runner
from everyway.language.time.timed_system import TimedSystem


class Peer(Node): ...


@frozen
class Watcher(Node):
    has_noticed: bool = durable(False)

    @suspect(after="4..5s")
    def notice(self, node):
        if not self.has_noticed:
            return self.become(has_noticed=True)


@frozen
class LateWatcher(Watcher):
    """It accepts a report only after 10 s, and notes when one more second has passed."""

    is_ready: bool = durable(False)
    is_late: bool = durable(False)

    @timeout(after="10s", awaiting="id")
    def get_ready(self):
        if not self.is_ready:
            return self.become(is_ready=True)

    @timeout(after="1s")
    def get_late(self):
        if self.is_ready and not self.is_late:
            return self.become(is_late=True)

    def notice(self, node):
        return super().notice(node) if self.is_ready else None


class UntimedWatcher(Watcher):
    @suspect
    def notice(self, node):
        return super().notice(node)


def watching(watcher):
    class Watching(Protocol):
        def nodes(self):
            return {"W": watcher, "P": Peer()}

    return Watching()


def is_settled(world):
    return world["W"].has_noticed or (world.is_up("P") and world.can_reach("P", "W"))


noticed = never(lambda world: world["W"].has_noticed, name="noticed")
in_time = always_eventually(is_settled, within="1min", name="in time")
SILENCES = [{"crashes": "1:P"}, {"partitions": 1}, {"cuts": 1}]


def verdict_of(watcher, promise, **options):
    return one_search(watching(watcher), promise, deadlock=False, **options).verdicts[0]


@pytest.mark.parametrize("faults", SILENCES, ids=str)
def test_a_silent_peer_is_suspected_between_both_bounds(faults):
    assert verdict_of(Watcher(), noticed, **faults).times[-1] == 4
    assert verdict_of(Watcher(), in_time, **faults).worst_case.seconds == 5


@pytest.mark.parametrize(("length", "outcome"), [("3.9s", Outcome.HOLDS), ("4s", Outcome.VIOLATED)])
def test_short_outages_go_unnoticed_and_do_not_add_up(length, outcome):
    timing = Timing("0s", lasting={"partitions": length})
    assert verdict_of(Watcher(), noticed, partitions=2, timing=timing).outcome is outcome


def test_a_silence_continues_from_a_partition_into_a_crash():
    timing = Timing("0s", lasting={"partitions": "2s", "crashes": "2s"})
    assert verdict_of(Watcher(), noticed, partitions=1, crashes="1:P", timing=timing).times[-1] == 4


def test_the_minimum_counts_from_the_silence_and_the_maximum_from_when_the_handler_accepts():
    at_once = never(lambda world: world["W"].has_noticed and not world["W"].is_late, name="at once")
    assert verdict_of(LateWatcher(), at_once, crashes="1:P").times[-1] == 10
    assert verdict_of(LateWatcher(), in_time, crashes="1:P").worst_case.seconds == 15


@pytest.mark.parametrize(("length", "outcome"), [("3.9s", Outcome.HOLDS), ("4s", Outcome.VIOLATED)])
def test_a_paused_peer_is_suspected_after_the_minimum(length, outcome):
    timing = Timing("0s", lasting={"pauses": length})
    assert verdict_of(Watcher(), noticed, pauses="2:P", timing=timing).outcome is outcome


@pytest.mark.parametrize("python_zones", [1, 10_000])
@pytest.mark.parametrize("pauses", ["1:W", "2:W", 2])
@pytest.mark.parametrize(("length", "outcome"), [("3.9s", Outcome.HOLDS), ("4s", Outcome.VIOLATED)])
def test_the_detectors_own_pause_counts_as_silence(length, outcome, pauses, python_zones, monkeypatch):
    monkeypatch.setattr(runner, "AUDITED_ZONES", python_zones)
    timing = Timing("0s", lasting={"pauses": length})
    if pauses == 2:  # the pause of one node may follow that of the other
        timing = Timing("0s", lasting={"pauses": "1.9s" if outcome is Outcome.HOLDS else "2s"})
    assert verdict_of(Watcher(), noticed, pauses=pauses, timing=timing).outcome is outcome


def obstacle(watcher, steps, seconds):
    """Return why no clocks allow a pause of W from 0 s, and these steps after it; empty if they do."""
    timed = TimedSystem(System(watching(watcher), Faults(pauses="1:W")), Timing("0s"))
    *_, run = follow(timed.system, ["W pauses", "W resumes with unread heartbeats", *steps])
    return timed.rejects([(visit.action, visit.state) for visit in run.path], [0, 0, *seconds])


def test_after_its_pause_a_detector_may_take_another_step_first_but_no_time_passes():
    steps = ["W times out: get ready", "W has paused and suspects P: notice"]
    assert obstacle(LateWatcher(), steps, [10, 10, 10]) == ""
    assert obstacle(LateWatcher(), steps, [9, 10, 10]) == "something is due before step 3 at 10 ticks"


def test_its_own_pause_never_forces_a_detector_to_report():
    assert obstacle(Watcher(), ["W hears its peers again"], [60, 60]) == ""


def test_a_paused_detector_reports_when_it_resumes():
    timing = Timing("0s", lasting={"pauses": "7s"})
    verdict = verdict_of(Watcher(), in_time, crashes="1:P", pauses="1:W", timing=timing)
    assert verdict.worst_case.seconds == 5 + 7


def test_a_false_suspicion_of_the_budget_needs_no_time():
    assert verdict_of(Watcher(), noticed, suspicions=1).times[-1] == 0


def test_drift_widens_the_duration():
    timing = Timing("0s", drift="10%")
    assert verdict_of(Watcher(), in_time, crashes="1:P", timing=timing).worst_case.seconds == 5.5


@pytest.mark.parametrize("promise", [always_eventually, recoverable])
def test_progress_may_rely_on_suspecting_a_peer_that_is_cut_off_only_with_a_duration(promise):
    settles = promise(is_settled, name="settles")
    assert verdict_of(Watcher(), settles, partitions=1, heals=0).outcome is Outcome.HOLDS
    assert verdict_of(UntimedWatcher(), settles, partitions=1, heals=0).outcome is Outcome.VIOLATED


@pytest.mark.parametrize("watcher", [Watcher(), UntimedWatcher()], ids=["replaces", "adds"])
def test_a_rule_sets_the_duration(watcher):
    timing = Timing("0s", timeouts={"notice": "7..8s"})
    assert verdict_of(watcher, noticed, partitions=1, timing=timing).times[-1] == 7


def test_a_rule_for_a_whole_node_leaves_its_detector_alone():
    timing = Timing("0s", timeouts={"W": "1s"})
    assert verdict_of(LateWatcher(), in_time, crashes="1:P", timing=timing).worst_case.seconds == 1 + 5
    with pytest.raises(UsageError, match="W never times out in this model"):
        verdict_of(Watcher(), noticed, timing=timing)


def test_a_mode_of_timeouts_ignores_the_duration():
    verdict = verdict_of(Watcher(), noticed, partitions=1, timeouts="late")
    assert (verdict.outcome, verdict.times) == (Outcome.VIOLATED, None)


def test_a_timed_detector_requires_durations_of_the_timeouts():
    class Mixed(Watcher):
        @timeout
        def wait(self):
            return self.stay()

    with pytest.raises(ModelError, match=r"all need one\. It is missing for Mixed\.wait"):
        verdict_of(Mixed(), noticed)


def test_a_duration_that_depends_on_the_state_is_refused():
    class Adaptive(Watcher):
        @suspect(after=lambda node: "1s" if node.has_noticed else "2s")
        def notice(self, node):
            return super().notice(node)

    with pytest.raises(ModelError, match="cannot depend on a durable or volatile field"):
        verdict_of(Adaptive(), noticed)


@pytest.mark.parametrize(
    ("misuse", "message"),
    [
        (lambda: suspect("5s"), r'write @suspect\(after="4\.\.5s"\)'),
        (lambda: suspect(within="5s"), "takes only after=, .* but not within="),
    ],
)
def test_a_misused_decorator_says_what_to_write(misuse, message):
    with pytest.raises(ModelError, match=message):
        misuse()
