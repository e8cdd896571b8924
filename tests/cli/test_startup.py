"""A small check loads only the modules that it needs, because imports take most of its time."""

import subprocess
import sys

import pytest

NEVER_NEEDED = (
    "scipy",
    "z3",
    "graphviz",
    "pygments",
    "asyncio",
    "logging",
    "multiprocessing",
    "numpy.ma",
    "numpy.random",
    "everyway.api.simulate",
    "everyway.automatic.frontier.climb",
    "everyway.automatic.frontier.space",
    "everyway.automatic.mutation",
    "everyway.automatic.novelty",
    "everyway.counterexamples.page",
    "everyway.explorer.diagrams",
    "everyway.explorer.large",
    "everyway.explorer.provenance",
    "everyway.explorer.reduction",
    "everyway.explorer.mistakes.slips.detection",
    "everyway.explorer.tables.shared",
    "everyway.explorer.tables.waiting_timers",
    "everyway.explorer.timed",
    "everyway.models.raft",
)
FOR_COUNTEREXAMPLES = ("everyway.counterexamples.replay", "everyway.counterexamples.terminal")


@pytest.mark.parametrize(("crashes", "expected"), [(0, ()), (1, FOR_COUNTEREXAMPLES)])
def test_a_small_check_loads_only_what_it_needs(crashes, expected):
    script = (
        "import sys; from everyway.cli.program import app;"
        f"app('check 2pc --crashes {crashes}'.split(), standalone_mode=False);"
        "print(*sys.modules, file=sys.stderr)"
    )
    done = subprocess.run([sys.executable, "-P", "-c", script], capture_output=True, text=True, check=True)
    assert "agreement" in done.stdout
    assert set(done.stderr.split()) & {*NEVER_NEEDED, *FOR_COUNTEREXAMPLES} == set(expected)
