"""Checkpoints of earlier releases are continued, or restarted with a reason."""

import json
import shutil
import sys
from contextlib import closing
from pathlib import Path

import pytest
from attrs import evolve
from releases import INPUTS, RELEASES, extract, read_json, since
from testkit.random_cases import campaign_except

from everyway import Limits, Outcome, check, climb
from everyway.cli.target import find_target
from everyway.explorer import Check
from everyway.explorer.automatic.frontier.results.progress import stop_after
from everyway.explorer.automatic.frontier.space.axes import axes_of
from everyway.explorer.automatic.frontier.storage.check_key import CheckKey
from everyway.explorer.automatic.frontier.storage.journal import Journal, check_to_resume, requested
from everyway.explorer.engines.tables.checkpoints import checkpoint
from everyway.explorer.engines.tables.states import MemoryStore
from everyway.explorer.provenance import provenance
from everyway.explorer.provenance.stored_request import StoredRequest, current_words
from everyway.models import bully
from everyway.models.two_phase_commit import TwoPhaseCommit

pytestmark = pytest.mark.usefixtures("without_growth_hint")


@pytest.fixture
def stored(tmp_path, monkeypatch):
    """Return a function that copies a stored search next to its models, in the working directory."""
    shutil.copytree(INPUTS / "models", tmp_path, dirs_exist_ok=True)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "path", [*sys.path])
    yield lambda name: extract(*name.split("/"), "kept")
    for model in (INPUTS / "models").glob("*.py"):
        sys.modules.pop(model.stem, None)


@pytest.fixture
def released_bully(monkeypatch):
    """Give the bully algorithm the default promises of its stored searches; with others, these always restart."""
    released = [bully.one_coordinator, bully.the_greatest_leads, bully.a_coordinator_is_known]
    monkeypatch.setattr(bully.Bully, "promises", lambda self: released)


@pytest.fixture
def without_explanations(monkeypatch):
    """Skip the further searches that explain a violation, which ``result`` ignores."""
    monkeypatch.setattr("everyway.reports.check_json._explanation", lambda *_: None)


def files_in(folder):
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def result(report):
    statistics = report["statistics"]
    verdicts = [(verdict["property"], verdict["outcome"]) for verdict in report["verdicts"]]
    return statistics["states"], statistics["transitions"], verdicts


def run(everyway, *words, states=10_000):
    done = everyway(*words, "--max-states", states, "--json")
    assert done.exit_code != 2, done.output
    return json.loads(done.stdout)


_fresh_reports = {}


def run_fresh(everyway, *words):
    """Return the report of a check without a checkpoint, which the tests of all releases share."""
    if words not in _fresh_reports:
        _fresh_reports[words] = run(everyway, "check", *words)
    return _fresh_reports[words]


def run_as_released(everyway, words):
    """Up to 0.7, the late timeouts of the commit protocols were staggered."""
    timeouts = ["--timeouts", "staggered"] if words.startswith(("2pc", "3pc")) else []
    return run_fresh(everyway, *words.split(), *timeouts)


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("name", "model", "words", "states"),
    [
        ("2pc", [], "2pc --crashes 1", 40),
        ("symmetric", [], "gray-lamport --managers 6 --crashes 0", 100),
        ("shared", [], "job-table --jobs 4", 50),
        ("counters", ["counters.py"], "counters.py --crashes 0", 10),
        ("quota", ["quota.py"], "quota.py --crashes 0", 10),
    ],
)
def test_a_checkpoint_of_release_0_2_continues_where_it_stopped(everyway, stored, name, model, words, states):
    folder = stored(f"0.2/{name}")
    # A new search would stop at one state.
    assert states // 2 < run(everyway, "resume", folder, *model, states=1)["statistics"]["states"] <= states
    report = run(everyway, "resume", folder, *model)
    assert report["statistics"]["checkpoint_error"] is None
    assert result(report) == result(run_as_released(everyway, words))


@pytest.mark.parametrize(
    ("name", "model", "words"),
    [
        ("2pc", [], "2pc --crashes 1"),
        ("shared", [], "job-table --jobs 4"),
        ("counters", ["counters.py"], "counters.py --crashes 0"),
    ],
)
def test_a_checkpoint_of_release_0_3_continues(everyway, stored, name, model, words):
    report = run(everyway, "resume", stored(f"0.3/{name}"), *model)
    assert report["statistics"]["checkpoint_error"] is None
    assert result(report) == result(run_as_released(everyway, words))


@pytest.mark.parametrize(
    ("name", "model", "words"),
    [
        ("unlimited", [], "2pc --participants 1 --losses any --crashes any"),
        ("shared", [], "job-table --jobs 4"),
        ("counters", ["counters.py"], "counters.py --crashes 0"),
    ],
)
@pytest.mark.parametrize("release", since("0.4"))
@pytest.mark.usefixtures("without_explanations")
def test_a_checkpoint_of_a_later_release_continues(everyway, stored, release, name, model, words):
    report = run(everyway, "resume", stored(f"{release}/{name}"), *model)
    assert report["statistics"]["checkpoint_error"] is None
    is_staggered = release not in since("0.8")
    fresh = run_as_released(everyway, words) if is_staggered else run_fresh(everyway, *words.split())
    assert result(report) == result(fresh)


@pytest.mark.usefixtures("without_explanations")
def test_a_checkpoint_that_names_the_former_class_of_the_textbook_variant_continues(everyway, stored):
    report = run(everyway, "resume", stored("0.18/renamed-class"))
    assert report["statistics"]["checkpoint_error"] is None
    words = "3pc --variant textbook --crashes 1 --property agreement"
    assert result(report) == result(run_fresh(everyway, *words.split()))


@pytest.mark.sampled(1)
@pytest.mark.parametrize("release", [one for one in since("0.3") if one not in since("0.18")])
@pytest.mark.usefixtures("without_explanations")
def test_a_checkpoint_with_a_partition_begins_again_because_it_lacks_the_drops(everyway, stored, release):
    report = run(everyway, "resume", stored(f"{release}/symmetric"))
    assert "a partition or a cut lost no message" in report["statistics"]["checkpoint_error"]
    words = "2pc --participants 3 --partitions 1 --losses 1"
    assert result(report) == result(run_fresh(everyway, *words.split()))


@pytest.mark.sampled(1)
@pytest.mark.parametrize("release", since("0.18"))
@pytest.mark.usefixtures("without_explanations")
def test_a_checkpoint_with_the_drops_of_a_partition_continues(everyway, stored, release):
    report = run(everyway, "resume", stored(f"{release}/symmetric"))
    assert report["statistics"]["checkpoint_error"] is None
    words = "2pc --participants 3 --partitions 1 --losses 1"
    assert result(report) == result(run_fresh(everyway, *words.split()))


@pytest.mark.sampled(1)
@pytest.mark.parametrize("release", [one for one in since("0.3") if one not in since("0.13")])
@pytest.mark.usefixtures("without_explanations")
def test_a_checkpoint_of_3pc_with_restarts_begins_again_because_nodes_now_ask_again(
    everyway, stored, release
):
    report = run(everyway, "resume", stored(f"{release}/faults"))
    assert "cannot be continued" in report["statistics"]["checkpoint_error"]
    faults = "--partitions 1 --heals 1" if release == "0.3" else "--cuts 1 --wipes 1"
    words = f"3pc --participants 1 --crashes 1 --restarts 1 {faults}"
    is_staggered = release != "0.3" and release not in since("0.8")  # 0.3 did not store the default
    fresh = run_as_released(everyway, words) if is_staggered else run_fresh(everyway, *words.split())
    assert result(report) == result(fresh)


@pytest.mark.sampled(2)
@pytest.mark.parametrize("release", since("0.8"))
@pytest.mark.usefixtures("without_explanations")
def test_a_checkpoint_with_copies_and_simultaneous_timeouts_continues(everyway, stored, release, request):
    if release not in since("0.13"):
        request.getfixturevalue("released_bully")
    report = run(everyway, "resume", stored(f"{release}/bully"))
    assert report["statistics"]["checkpoint_error"] is None
    assert result(report) == result(run(everyway, "check", "bully", "--crashes", 0))


@pytest.mark.sampled(1)
@pytest.mark.parametrize("release", [one for one in since("0.8") if one not in since("0.14")])
@pytest.mark.usefixtures("without_explanations")
def test_a_checkpoint_with_the_former_order_of_timeouts_begins_again(everyway, stored, release):
    report = run(everyway, "resume", stored(f"{release}/timers"))
    assert "it lacks steps that the model now takes" in report["statistics"]["checkpoint_error"]
    assert result(report) == result(run_fresh(everyway, "3pc", "--losses", "2", "-p", "agreement"))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "model", "words", "reason"),
    [
        ("0.1/2pc", [], "2pc --crashes 1", "it has the format everyway-checkpoint/1"),
        ("0.1/no-bounds", [], "gray-lamport --crashes 0", "it has the format everyway-checkpoint/1"),
        ("0.2/restarts", [], "2pc --participants 1 --crashes 1 --restarts 1", "held back late timeouts"),
        ("0.2/greeting", ["greeting.py"], "greeting.py --crashes 0", "production code have been corrected"),
        ("0.2/crowd", ["crowd.py"], "crowd.py --crashes 0", "only sampled the model's symmetry"),
        ("0.2/redlock", [], "redlock --crashes 0", "the Redlock model has been corrected"),
    ],
)
@pytest.mark.usefixtures("without_explanations")
def test_an_outdated_checkpoint_is_kept_and_its_check_starts_again(
    everyway, stored, caplog, name, model, words, reason
):
    folder = stored(name)
    before = files_in(folder)
    message = run(everyway, "resume", folder, *model, states=2)["statistics"]["checkpoint_error"]
    assert reason in message
    assert caplog.messages == ["the check runs from the start, because its checkpoint is outdated."]
    report = run(everyway, "resume", folder, *model, states=300)
    assert report["statistics"]["checkpoint_error"] is None  # the new search was stored, and continues
    assert result(report) == result(run(everyway, "check", *words.split(), states=300))
    assert before.items() <= files_in(folder).items()


@pytest.mark.parametrize("release", RELEASES)
def test_the_api_ends_with_the_verdicts_that_the_release_reported(stored, release):
    released = read_json(release, "2pc.json")
    timeouts = "staggered" if release == "0.1" else None  # its search starts again
    report = check(
        TwoPhaseCommit(), crashes=1, timeouts=timeouts, checkpoints=stored(f"{release}/2pc"), resumes=True
    )
    assert (report.statistics.states, report.statistics.transitions) == result(released)[:2]
    assert set(result(released)[2]) <= {(one.property.name, one.outcome.value) for one in report.verdicts}
    assert ("runs from the start" in report.statistics.checkpoint_error) == (release == "0.1")


def test_a_checkpoint_of_release_0_1_is_neither_overwritten_nor_called_damaged(everyway, stored):
    folder = stored("0.1/2pc")
    assert "holds a checkpoint already" in everyway.complaint(
        "check", "2pc", "--crashes", 1, "--checkpoint", folder
    )


@pytest.mark.parametrize("name", ["counters", "counters-climb"])
def test_the_users_files_count_by_digest_across_an_upgrade(everyway, stored, name):
    folder = stored(f"0.2/{name}")
    with open("counters.py", "a") as file:
        file.write("# a comment\n")
    assert "the model has changed" in everyway.complaint("resume", folder, "counters.py")


@pytest.mark.parametrize(("name", "words"), [("quota", ["--max-states", 99]), ("quota-climb", [])])
def test_an_edit_of_a_file_that_release_0_2_did_not_record_is_not_missed(
    everyway, stored, caplog, name, words
):
    folder = stored(f"0.2/{name}")
    Path("forbidden.txt").write_text("3")  # a state that the stored search has passed
    assert everyway("resume", folder, "quota.py", *words).exit_code == 1
    assert "runs from the start" in caplog.text


def stored_keys(folder):
    return [json.loads(line)[0] for line in (folder / "climb.jsonl").read_text().splitlines()[1:]]


def recalled(folder, asked):
    """Return the keys of the stored results that an automatic search would reuse, and its restart message."""
    keys = stored_keys(folder)
    with closing(Journal(folder, check_to_resume(asked, folder), resumes=True)) as journal:
        return [key for key in keys if journal.recall(CheckKey.from_stored(key))], journal.problem


JOURNAL_RELEASES = ["0.3.dev", *since("0.2")]


@pytest.mark.parametrize("release", JOURNAL_RELEASES)
def test_the_command_and_the_results_in_a_journal_of_a_release_are_read(stored, release):
    folder = stored(f"{release}/counters-climb")
    assert current_words(requested(folder))[:3] == ["counters.py", "--within", "60s"]
    keys = stored_keys(folder)
    kept, problem = recalled(folder, Check.of(find_target("counters.py")))
    if release in since("0.18"):
        assert (kept, problem) == (keys, "")
    else:
        partitions = 4  # the position of that axis
        assert kept == [key for key in keys if not CheckKey.from_stored(key).levels[partitions]]
        assert "a partition or a cut lost no message" in problem


@pytest.mark.slow
@pytest.mark.parametrize("release", campaign_except(JOURNAL_RELEASES, "0.2", RELEASES[-1]))
def test_a_journal_of_a_release_continues(everyway, stored, caplog, release):
    folder = stored(f"{release}/counters-climb")
    done = everyway("resume", folder, "counters.py", "--within", "10min")
    assert (done.exit_code, caplog.messages) == (0, [])


@pytest.mark.slow
@pytest.mark.parametrize("release", [one for one in since("0.2") if one not in since("0.14")])
def test_only_the_corrected_results_of_a_journal_are_dropped(stored, release):
    folder, asked = stored(f"{release}/2pc-climb"), Check.of(TwoPhaseCommit, "agreement", deadlock=False)
    names = [axis.name for axis in axes_of(asked.system)]
    corrected = [names.index(name) for name in ("losses", "restarts", "partitions")]

    def is_unaffected(key):
        levels = key["levels"] if isinstance(key, dict) else key.strip("(").split(", ")
        return all(str(levels[position]) == "0" for position in corrected)

    keys = stored_keys(folder)
    unaffected = list(filter(is_unaffected, keys))
    assert 0 < len(unaffected) < len(keys)
    used, problem = recalled(folder, asked)
    assert used == unaffected
    assert "had to be checked again" in problem


@pytest.mark.usefixtures("released_bully")
def test_a_checkpoint_with_merged_copies_starts_again(everyway, stored):
    report = run(everyway, "resume", stored("0.6/bully"))
    assert "merged equal messages in flight" in report["statistics"]["checkpoint_error"]
    assert report["statistics"]["states"] == 1_506


def test_a_journal_with_merged_copies_starts_again(stored):
    used, problem = recalled(stored("0.6/bully-climb"), Check.of(find_target("bully")))
    assert used == []
    assert "merged equal messages in flight" in problem


def test_a_checkpoint_keeps_its_staggered_timeouts_however_often_it_continues(everyway, stored, caplog):
    folder, words = stored("0.7/timers"), "3pc --losses 2 -p agreement"
    run(everyway, "resume", folder, states=300)
    report = run(everyway, "resume", folder)
    assert report["statistics"]["checkpoint_error"] is None
    assert result(report) == result(run_as_released(everyway, words))
    assert "continues with staggered timeouts" in caplog.text
    assert everyway("check", *words.split()).exit_code == 1


@pytest.mark.slow
def test_a_journal_keeps_its_staggered_timeouts(stored):
    folder = stored("0.7/2pc-climb")
    options = {"deadlock": False, "workers": 1, "checkpoints": folder, "resumes": True}
    found = climb(TwoPhaseCommit, "agreement", on_progress=stop_after(1, 10**9), **options)
    assert found.check.system.timeouts.value == "staggered"
    assert not (folder / "restarted").exists()


@pytest.mark.slow
def test_a_journal_of_raft_keeps_its_results_without_crashes_and_partitions(stored):
    folder = stored("0.6/raft-climb")
    keys = stored_keys(folder)
    raft = find_target("raft")()
    released = [promise for promise in raft.promises() if promise.name != "can commit"]
    _, problem = recalled(folder, Check.of(raft, released))
    assert (len(keys), len(stored_keys(folder))) == (5, 2)
    assert problem.startswith("3 of the results")  # Raft has more states under a crash and under a partition


@pytest.mark.parametrize(
    ("name", "words"),
    [
        ("removed-options", "2pc"),
        ("renamed-variant", "acid --variant no-timeout"),
        ("parameter-cuts", "split-brain --param cuts=1"),
        ("parameter-only", "2pc --participants 3"),
    ],
)
@pytest.mark.usefixtures("without_explanations")
def test_a_stored_command_keeps_its_meaning(everyway, stored, name, words):
    report = run(everyway, "resume", stored(f"0.17/{name}"))
    assert (report["statistics"]["checkpoint_error"] is None) == (name != "renamed-variant")
    assert result(report) == result(run_fresh(everyway, *words.split(), "--crashes", "0"))


def test_a_journal_keeps_the_results_in_which_a_switch_has_its_default(stored):
    folder = stored("0.17/switch-climb")
    levels = [key["levels"] for key in stored_keys(folder)]
    assert {level[0] for level in levels} == {0, 1}
    _, problem = recalled(folder, Check.of(find_target("switch.py")))
    assert problem.startswith("2 of the results")  # those with a partition
    kept = [level[1:] for level in levels if not level[0] and not level[-1]]
    assert [key["levels"] for key in stored_keys(folder)] == kept


@pytest.mark.parametrize(
    ("stored_words", "parameters", "words"),
    [
        ("2pc --engine plain --threads=4 --crashes 1", [], "2pc --crashes 1"),
        ("2pc --engine=reference", [], "2pc --engine reference"),
        ("saga --param retries=2 --param steps=2", ["steps"], "saga --param steps=2"),
        ("own.py --retries 2 --threads 3", ["retries", "threads"], "own.py --retries 2 --threads 3"),
        (
            "own.py --copies 2 --strict --quick",
            ["copies", "strict"],
            "own.py --param copies=2 --param strict=yes --quick",
        ),
        ("own.py --copies 2 --param copies=3", ["copies"], "own.py --copies 2 --param copies=3"),
    ],
)
def test_only_the_words_of_earlier_releases_are_translated(stored_words, parameters, words):
    request = StoredRequest(stored_words.split(), ".", "", parameters, revision=15)
    assert current_words(request) == words.split()
    assert current_words(evolve(request, revision=16)) == stored_words.split()


@pytest.mark.parametrize(
    ("name", "added"),
    [
        ("0.2/symmetric", ["--crashes", "0"]),
        ("0.18/counters", ["--crashes", "0"]),
        ("0.18/2pc", []),
        ("0.18/shared", []),
        ("0.18/counters-climb", []),
        ("0.19/counters", []),
    ],
)
def test_a_check_of_a_protocol_without_a_budget_meant_no_faults_up_to_release_0_18(stored, name, added):
    folder = Path(stored(name))
    request = requested(folder) or checkpoint.stored_request(folder)
    assert current_words(request) == [*request.words, *added]


# Future upgrades.


def commit(folder, states=None, **options):
    return check(
        TwoPhaseCommit(2), crashes=1, limits=Limits(max_states=states), checkpoints=folder, **options
    )


@pytest.fixture
def upgrade(monkeypatch):
    """Return a function that makes everyway's own source differ."""
    return lambda: monkeypatch.setattr(provenance, "_build", lambda: "another build")


@pytest.mark.slow
def test_a_change_of_everyways_source_alone_stops_nothing(tmp_path, upgrade, monkeypatch):
    options = {"workers": 1, "checkpoints": tmp_path / "climb", "on_progress": stop_after(3, 10**9)}
    climb(TwoPhaseCommit(1), **options)
    commit(tmp_path / "search", 100)
    upgrade()
    report = commit(tmp_path / "search", resumes=True)
    assert (report.statistics.checkpoint_error, report.statistics.states) == (
        "",
        commit(None).statistics.states,
    )
    climb(TwoPhaseCommit(1), resumes=True, **options)
    assert list(tmp_path.rglob("restarted")) == []


def test_a_search_that_lacks_a_step_starts_again(tmp_path, upgrade, monkeypatch):
    def add_only_one_at_first(store, successors, add=MemoryStore.add):
        add(store, successors.only([0]) if store.count == 1 else successors)

    with monkeypatch.context() as patch:  # an engine with a bug outside of its tables
        patch.setattr(MemoryStore, "add", add_only_one_at_first)
        commit(tmp_path, 100)
    upgrade()
    report = commit(tmp_path, resumes=True)
    assert "it lacks steps" in report.statistics.checkpoint_error
    assert report.statistics.states == commit(None).statistics.states


@pytest.mark.parametrize(
    ("change", "reason"),
    [
        ({"answers": "other"}, "the model answers differently"),
        ({"format": "everyway-checkpoint/99"}, "it has the format everyway-checkpoint/99"),
    ],
)
def test_changed_handler_results_or_a_newer_format_restart_the_search(tmp_path, upgrade, change, reason):
    commit(tmp_path, 100)
    newest = checkpoint.checkpoints_in(tmp_path)[0][0]
    checkpoint.write_contents(newest.folder, {**newest.contents, **change})
    upgrade()
    report = commit(tmp_path, resumes=True)
    assert reason in report.statistics.checkpoint_error
    assert (report.is_complete, report["agreement"].outcome) == (True, Outcome.HOLDS)


def test_a_journal_with_pauses_starts_again(stored):
    folder, asked = stored("0.19/pauses-climb"), Check.of("lease-lock", variant="timed", pauses=1)
    used, problem = recalled(folder, asked)
    assert (used, "a pause interrupted no transaction" in problem) == ([], True)
