"""A draft without a bound gets the same, true answer by every route.

Each file in ``drafts/`` has a model ``Right``, most have ``Wrong``, and a last section defines:

- ``FAULTS``: the budgets under which ``Right`` keeps all promises, and the bug shows.
- ``BOUND``: a bound under which a single check ends.
- ``BREAKS`` or ``STALLS``: the promise that ``Wrong`` violates, or for which it makes no progress beyond any bound.
"""

import json
import math
import runpy
import shlex
from pathlib import Path

import pytest
from attrs import frozen
from testkit.random_cases import CAMPAIGN
from typer.testing import CliRunner

from everyway import Outcome, assume, check, climb, compare, durable, restart, volatile
from everyway.cli.program import app
from everyway.explorer.automatic.frontier.checks.tasks import CheckTemplate
from everyway.explorer.automatic.frontier.knowledge.doubted import open_doubts
from everyway.explorer.automatic.frontier.knowledge.evidence import Evidence
from everyway.explorer.automatic.frontier.knowledge.shrunk_violations import add_lowered_stall
from everyway.explorer.automatic.frontier.results.standings import combination
from everyway.language.boundary import parts_of
from everyway.language.semantics.bound import Bound
from everyway.reports.frontier_table import cell
from everyway.testing import CounterexampleFound, assert_holds, assert_survives

pytestmark = [
    pytest.mark.slow,
    pytest.mark.filterwarnings("ignore::everyway.testing.AssumptionWarning"),
    pytest.mark.filterwarnings("ignore::everyway.testing.NoticeWarning"),
]

FILES = {path.stem: path for path in sorted(Path(__file__).with_name("drafts").glob("*.py"))}
DRAFTS = {name: runpy.run_path(str(path)) for name, path in FILES.items()}
CASES = [
    (name, version) for name, draft in DRAFTS.items() for version in ("Right", "Wrong") if version in draft
]
PLAIN_IN_CI = ("lockout", "outbidding", "tickets")


def cases(in_ci=DRAFTS):
    return [pytest.param(name, version, marks=() if name in in_ci else CAMPAIGN) for name, version in CASES]


def exit_code(name, version):
    return 0 if version == "Right" else 1 if "BREAKS" in DRAFTS[name] else 3


def run(name, version, *options):
    result = CliRunner().invoke(app, ["check", f"{FILES[name]}:{version}", *options], catch_exceptions=False)
    return result.exit_code, result.stdout


def options_of(name):
    faults = [f"--{kind}={count}" for kind, count in DRAFTS[name]["FAULTS"].items()]
    return [*faults, "--bound", Bound.parse(DRAFTS[name]["BOUND"]).argument]


def require_verdict(report, name, version):
    draft = DRAFTS[name]
    if version == "Right":
        assert report.outcome is Outcome.HOLDS
    elif "BREAKS" in draft:
        assert report[draft["BREAKS"]].outcome is Outcome.VIOLATED
    else:
        verdict = report[draft["STALLS"]]
        assert (verdict.outcome, verdict.why[:11]) == (Outcome.UNKNOWN, "no progress")
        assert report.unconfirmed_trace(verdict).stall == verdict.why


@pytest.mark.campaign_sample(15)
@pytest.mark.sampled(1)
@pytest.mark.parametrize(("name", "version"), cases(PLAIN_IN_CI))
def test_plain_check_shows_the_bug_or_states_its_bound(name, version):
    code, text = run(name, version, "--quick", "--on=1", "--json", "--brief")
    report, draft = json.loads(text), DRAFTS[name]
    assert code == exit_code(name, version), text
    if version == "Wrong":
        assert report["verdict"].startswith("Bug found" if "BREAKS" in draft else "Probable bug")
        assert draft.get("BREAKS", draft.get("STALLS")) in report["verdict"]
        recheck = shlex.split(report["recheck"])[1:]
        assert CliRunner().invoke(app, recheck, catch_exceptions=False).exit_code == code, recheck
    else:
        assert report["verdict"].startswith(("No bug found", "Known limit"))


@pytest.mark.parametrize(("name", "version"), cases(DRAFTS.keys() - {"replay_window"}))
def test_a_single_check_with_a_bound_gives_the_known_verdict(name, version):
    draft = DRAFTS[name]
    require_verdict(check(draft[version](), bound=draft["BOUND"], **draft["FAULTS"]), name, version)


@pytest.mark.campaign_sample(12)
@pytest.mark.sampled(1)
@pytest.mark.parametrize("options", [{"engine": "reference"}, {"reduce": True}, {"search": "dfs"}], ids=str)
@pytest.mark.parametrize(("name", "version"), CASES)
def test_a_single_check_with_a_bound_agrees_on_every_engine(name, version, options):
    draft = DRAFTS[name]
    require_verdict(
        check(draft[version](), bound=draft["BOUND"], **draft["FAULTS"], **options), name, version
    )


@pytest.mark.sampled(1)
@pytest.mark.parametrize(("name", "version"), CASES)
def test_the_authors_own_boundary_gives_the_same_verdict(name, version):
    draft = DRAFTS[name]
    parts = parts_of(check(draft[version](), max_states=1).system)
    limits = [(parts.measure(part), limit) for part, limit in draft["BOUND"].items()]

    class Bounded(draft[version]):
        def within_boundary(self, state):
            return all(measure(state) <= limit for measure, limit in limits)

    require_verdict(check(Bounded(), **draft["FAULTS"]), name, version)


@pytest.mark.sampled(1)
@pytest.mark.parametrize("assertion", [assert_holds, assert_survives])
@pytest.mark.parametrize(("name", "version"), cases(PLAIN_IN_CI))
def test_an_assertion_with_a_bound_passes_only_the_right_draft(name, version, assertion):
    draft = DRAFTS[name]
    if assertion is assert_survives and not any(draft["FAULTS"].values()):
        pytest.skip("it needs a fault")
    if version == "Right":
        assertion(draft[version](), bound=draft["BOUND"], **draft["FAULTS"])
        return
    with pytest.raises(CounterexampleFound, match=draft.get("BREAKS", "no progress")):
        assertion(draft[version](), bound=draft["BOUND"], **draft["FAULTS"])


@pytest.mark.campaign
@pytest.mark.parametrize("name", [name for name, version in CASES if version == "Wrong"])
def test_an_assertion_without_a_bound_shows_the_bug(name, caplog):
    draft = DRAFTS[name]
    with pytest.raises(CounterexampleFound) as failure:
        assert_holds(draft["Wrong"](), max_states=300_000, **draft["FAULTS"])
    assert failure.value.trace is not None or "The run above stalls" in caplog.text


@pytest.mark.sampled(1)
@pytest.mark.parametrize(("name", "version"), cases(("lockout", "tickets")))
def test_a_resumed_check_keeps_its_bound(name, version, tmp_path):
    assert run(name, version, *options_of(name), "--max-states=2", f"--checkpoint={tmp_path}")[0] == 3
    words = ["resume", str(tmp_path), f"{FILES[name]}:{version}", "--max-states=1M"]
    result = CliRunner().invoke(app, words, catch_exceptions=False)
    assert result.exit_code == exit_code(name, version), result.output


@pytest.mark.sampled(1)
@pytest.mark.parametrize("name", [name for name, version in CASES if version == "Wrong"])
def test_a_written_test_fails_and_keeps_the_bound(name, tmp_path):
    file = tmp_path / "test_bug.py"
    assert run(name, "Wrong", *options_of(name), f"--as-test={file}")[0] == exit_code(name, "Wrong")
    assert "bound={" in file.read_text(encoding="utf-8")
    [test] = [value for key, value in runpy.run_path(str(file)).items() if key.startswith("test_")]
    with pytest.raises(CounterexampleFound):
        test()


def test_a_stall_is_announced_and_has_its_own_cell(monkeypatch):
    monkeypatch.setattr("everyway.cli.automatic_search.FIRST_NOTE_WORK", 0)
    result = CliRunner().invoke(app, ["check", f"{FILES['lockout']}:Wrong", "--quick", "--on=1", "--json"])
    assert result.stderr.count("a run makes no progress towards") == 1
    assert json.loads(result.stdout)["promises"][0]["by_fault"]["losses"] == {"survives": 0, "stalls_at": 1}


def search(model, max_work=3, *, quick=True):
    return climb(model, within=math.inf, max_work=max_work, workers=1, quick=quick)


def test_the_bound_rises_until_the_protocol_acts():
    assert search(DRAFTS["batched_commit"]["Right"], 1).bound.argument == "consumer.position=6"


@pytest.mark.campaign
def test_a_later_pass_within_the_bound_does_not_erase_a_bug_beyond_it():
    class Late(DRAFTS["batched_commit"]["Wrong"]):
        consumer = DRAFTS["batched_commit"]["Consumer"](batch=28)

    assert search(Late).mistakes[0].combination.faults == {"losses": 1}


def test_a_fault_without_effect_within_the_bound_is_still_tried_beyond_it(monkeypatch):
    class Later(DRAFTS["batched_commit"]["Wrong"]):
        consumer = DRAFTS["batched_commit"]["Consumer"](batch=100)

    monkeypatch.setattr(DRAFTS["batched_commit"]["Broker"], "can_crash", False)
    monkeypatch.setattr(DRAFTS["batched_commit"]["Consumer"], "can_crash", False)
    assert search(Later, 8, quick=False).mistakes[0].combination.faults == {"losses": 1}


@pytest.mark.campaign
@pytest.mark.slow
def test_compare_states_the_bound_within_which_the_other_draft_holds(monkeypatch):
    monkeypatch.setattr("everyway.api.compare.climb", lambda model, *_, **__: search(model, 1))
    first, *_ = compare(DRAFTS["batched_commit"]["Right"], DRAFTS["batched_commit"]["Wrong"]).differences
    assert (first.breaker, first.bound.argument) == (1, "consumer.position=6")


def test_compare_reports_a_pass_against_a_stall(monkeypatch):
    monkeypatch.setattr("everyway.api.compare.climb", lambda model, *_, **__: search(model, 1))
    names = [f"{FILES['newest_first']}:{version}" for version in ("Right", "Wrong")]
    result = CliRunner().invoke(app, ["compare", *names, "--json", "--within=10m"], catch_exceptions=False)
    [difference] = json.loads(result.stdout)["differences"]
    assert (result.exit_code, difference["breaker"], difference["is_stall"]) == (1, 1, True)


@pytest.mark.campaign
def test_a_node_that_stays_down_hides_no_stall_without_faults(monkeypatch):
    monkeypatch.setattr(DRAFTS["newest_first"]["Scheduler"], "can_fail", True)
    [standing] = search(DRAFTS["newest_first"]["Wrong"], 4).standings
    assert (standing.outcome, standing.further_stall.combination.faults) == (Outcome.VIOLATED, {})


def test_a_bound_leaves_room_for_the_numbers_that_a_restart_skips():
    [stall] = search(DRAFTS["skipped_numbers"]["Wrong"], 2).unconfirmed
    assert stall.combination.faults == {"crashes": 1, "restarts": 1}


@pytest.mark.sampled(1)
@pytest.mark.parametrize("forgets", [True, False])
def test_a_jump_that_is_too_far_is_never_survived_but_may_show_a_stall(forgets):
    draft = DRAFTS["skipped_numbers"]

    @frozen
    class Jumper(draft["Sender"]):
        is_waiting: bool = volatile(False) if forgets else durable(False)

        @restart
        def skip(self):
            return self.become(number=self.number + 10**6)

    class Far(draft["Wrong"]):
        def nodes(self):
            return {"sender": Jumper(), "peer": draft["Peer"](self.window)}

    [standing] = search(Far, 4).standings
    assert (cell(standing, "restarts").text, cell(standing, "losses").number > 0) == (
        "?" if forgets else "stalls at 1",
        True,
    )


class NarrowWindow(DRAFTS["skipped_numbers"]["Right"]):
    """Locks the sender out after more losses than the first bounds allow."""

    def nodes(self):
        return {"sender": SteadySender(), "peer": DRAFTS["skipped_numbers"]["Peer"](6)}


class SteadySender(DRAFTS["skipped_numbers"]["Sender"]):
    can_crash = False


def test_a_stall_under_any_number_of_faults_is_recorded_with_those_that_it_needs():
    evidence = Evidence(NarrowWindow(), CheckTemplate(None, ()), None, None)
    unlimited = evidence.space.with_any(["losses", "partitions"])
    [verdict] = check(
        NarrowWindow(), faults=evidence.space.subject(unlimited)[1], bound="sender.number=7"
    ).verdicts
    add_lowered_stall(evidence, unlimited, verdict, 7)
    assert [
        combination(evidence, config).faults for config in open_doubts(evidence, verdict.property.name)
    ] == [{"losses": 6}]


@pytest.mark.campaign
def test_the_bound_also_rises_under_any_number_of_losses():
    class Connected(NarrowWindow):
        assumes = (assume(partitions=0),)  # one partition drops any number of messages

    [stall] = search(Connected, 100, quick=False).unconfirmed
    assert stall.combination.faults == {"losses": 6}
