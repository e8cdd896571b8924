"""A small check loads only the modules that it needs, because imports take most of its time."""

import shutil
import subprocess
import sys

import pytest

from everyway.models import two_phase_commit

NEVER_NEEDED = (
    "scipy",
    "z3",
    "graphviz",
    "pygments",
    "asyncio",
    "html",
    "logging",
    "multiprocessing",
    "numpy.ma",
    "numpy.random",
    "everyway.answer.explanation",
    "everyway.api.simulate",
    "everyway.explorer.automatic.frontier.climb",
    "everyway.explorer.automatic.frontier.space",
    "everyway.explorer.automatic.mutation",
    "everyway.explorer.automatic.novelty",
    "everyway.cli.automatic_search",
    "everyway.cli.description",
    "everyway.counterexamples.replaying.closest_run",
    "everyway.counterexamples.values.comparison",
    "everyway.counterexamples.drawing.canvas",
    "everyway.counterexamples.drawing.theme",
    "everyway.counterexamples.values.invocation",
    "everyway.counterexamples.page",
    "everyway.explorer.engines.decision_diagrams",
    "everyway.explorer.engines.distance",
    "everyway.explorer.engines.large",
    "everyway.explorer.provenance",
    "everyway.explorer.engines.reduction",
    "everyway.explorer.engines.tables.shared",
    "everyway.explorer.engines.tables.waiting_timers",
    "everyway.explorer.engines.timed",
    "everyway.invariants.consistency",
    "everyway.language.time.clocks",
    "everyway.models.raft",
)
FOR_COUNTEREXAMPLES = ("everyway.counterexamples.replaying.replay", "everyway.counterexamples.terminal")
FOR_COPIES = ("everyway.counterexamples.causes.divergence",)
FOR_USERS_CODE = ("everyway.counterexamples.runs.sample_runs", "everyway.explorer.mistakes.slips.detection")


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        ("2pc --crashes 0", ()),
        ("2pc --crashes 1", FOR_COUNTEREXAMPLES),
        ("own.py:TwoPhaseCommit --crashes 1", (*FOR_COUNTEREXAMPLES, *FOR_USERS_CODE, *FOR_COPIES)),
    ],
)
def test_a_small_check_loads_only_what_it_needs(arguments, expected, tmp_path):
    shutil.copy(two_phase_commit.__file__, tmp_path / "own.py")
    script = (
        "import sys; from everyway.cli.program import app;"
        f"app('check {arguments}'.split(), standalone_mode=False);"
        "print(*sys.modules, file=sys.stderr)"
    )
    command = [sys.executable, "-P", "-c", script]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=True)
    assert "agreement" in done.stdout
    assert set(done.stderr.split()) & {
        *NEVER_NEEDED,
        *FOR_COUNTEREXAMPLES,
        *FOR_USERS_CODE,
        *FOR_COPIES,
    } == set(expected)
