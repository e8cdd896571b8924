"""A stored search keeps no result that a later release has corrected."""

import json
from contextlib import closing
from pathlib import Path

import pytest
from attrs import frozen
from releases import RELEASES, files_in

from everyway import Node, Outcome, Protocol, always, check, choice, durable, eventually, recoverable, timeout
from everyway.explorer import Check
from everyway.explorer.automatic.frontier.checks.result import CheckResult
from everyway.explorer.automatic.frontier.space.axes import axes_of
from everyway.explorer.automatic.frontier.storage.check_key import CheckKey
from everyway.explorer.automatic.frontier.storage.journal import NAME, Journal
from everyway.explorer.automatic.frontier.storage.stored_results import to_stored
from everyway.explorer.provenance import provenance
from everyway.explorer.provenance.corrections import CORRECTIONS, REVISION, corrections_since
from everyway.explorer.verdict import Verdict
from everyway.models.tcc import Tcc

UPGRADING = Path(__file__).resolve().parents[2] / "docs" / "upgrading.md"


def revision_of(release):
    """Return the revision that a release wrote into its journals."""
    head = files_in(release, "counters-climb")[NAME].splitlines()[0]
    return provenance.Provenance.read(json.loads(head)).revision


def test_changes_since_the_last_release_have_a_new_revision():
    has_changes = f"\n## From {RELEASES[-1]}\n" in UPGRADING.read_text(encoding="utf-8")
    assert not has_changes or revision_of(RELEASES[-1]) < REVISION, (
        "upgrading.md lists changes: raise REVISION and add a Correction in corrections.py"
    )


def test_the_present_revision_is_that_of_the_last_correction():
    assert max(correction.revision for correction in CORRECTIONS) == REVISION


# Retried calls.


@pytest.mark.parametrize(("copies", "starts_again"), [(None, True), (1, False)])
def test_a_checkpoint_that_withheld_requests_by_default_starts_again(
    tmp_path, monkeypatch, copies, starts_again
):
    with monkeypatch.context() as patch:
        patch.setattr(provenance, "REVISION", revision_of("0.10"))
        check(Tcc(), copies=copies, max_states=20, checkpoints=tmp_path)
    report = check(Tcc(), copies=copies, checkpoints=tmp_path, resumes=True)
    assert ("could not overtake" in report.statistics.checkpoint_error) == starts_again
    assert report.is_complete


@pytest.mark.parametrize(
    ("model", "reasons"), [("abd", ["an observer of the library's model has been corrected"]), ("2pc", [])]
)
def test_a_model_without_retried_calls_is_not_affected_by_their_correction(model, reasons):
    asked = Check.of(model)
    corrections = corrections_since(revision_of("0.10"), asked.system, asked.properties)
    assert [correction.reason for correction in corrections if correction.revision < 17] == reasons


# Bounds and boundaries.


@frozen
class Counter(Node):
    count: int = durable(0)

    @choice
    def increase(self):
        return self.become(count=self.count + 1)


class Resetting(Counter):
    @timeout
    def reset(self):
        return self.become(count=0)


class Counting(Protocol):
    def nodes(self):
        return {"counter": Counter()}


class WithTimer(Protocol):
    def nodes(self):
        return {"counter": Resetting()}


class WithBoundary(Counting):
    def within_boundary(self, world):
        return world["counter"].count <= 2


def is_natural(world):
    return world["counter"].count >= 0


SAFE = always(is_natural, name="safe")
RECOVERS = recoverable(is_natural, name="recovers")
ARRIVES = eventually(is_natural, name="arrives")
BOUND = "counter.count=2"


def keeps_pass(folder, asked, promise, revision, chosen_bound=""):
    """Store one pass in a journal of some revision, and return whether a resumed search would use it."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(provenance, "REVISION", revision)
        Journal(folder, asked).close()
    key = f"{tuple(axis.usual for axis in axes_of(asked.system))} 0 []"
    if chosen_bound:
        key += f" while {chosen_bound}"
    result = CheckResult(4, True, False, "", (Verdict(promise, Outcome.HOLDS),), None)
    with open(folder / NAME, "a", encoding="utf-8") as file:
        print(json.dumps([key, to_stored(result)], default=sorted), file=file)
    with closing(Journal(folder, asked, resumes=True)) as journal:
        is_kept = journal.recall(CheckKey.from_stored(key)) is not None
        assert is_kept != ("an earlier version of everyway wrote" in journal.problem)
    return is_kept


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("model", "promise", "options", "chosen_bound", "is_kept"),
    [
        (Counting, RECOVERS, {}, "", True),
        (Counting, RECOVERS, {}, BOUND, False),
        (Counting, ARRIVES, {}, BOUND, False),
        (Counting, ARRIVES, {"bound": BOUND}, "", False),
        (Counting, SAFE, {}, BOUND, True),
        (WithBoundary, RECOVERS, {}, "", False),
        (WithBoundary, SAFE, {}, "", True),
        (WithTimer, SAFE, {}, "", True),
        (WithTimer, SAFE, {}, BOUND, False),
        (WithTimer, SAFE, {"bound": BOUND}, "", False),
        (WithTimer, SAFE, {"timeouts": "early"}, BOUND, True),
    ],
)
def test_a_pass_of_progress_or_with_late_timeouts_is_repeated_if_its_search_was_bounded(
    tmp_path, model, promise, options, chosen_bound, is_kept
):
    asked = Check.of(model(), promise, **options)
    assert keeps_pass(tmp_path / "old", asked, promise, revision_of("0.10"), chosen_bound) == is_kept
    assert keeps_pass(tmp_path / "new", asked, promise, REVISION, chosen_bound)


def test_a_bounded_pass_of_a_promise_that_the_default_size_lacks_is_repeated(tmp_path):
    assert not keeps_pass(tmp_path, Check.of(Counting(), SAFE), RECOVERS, revision_of("0.10"), BOUND)
