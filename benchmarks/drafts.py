"""Compares ``everyway check --quick`` on drafts without a bound with twins that have a ``within_boundary``.

The drafts are the right ones of ``tests/designs/drafts/``. Each twin has the bound that the draft's report states, so
both cover the same states. The times are CPU times of one process, including its start and the report.
"""

import argparse
import json
import resource
import subprocess
import sys
import tempfile
from collections.abc import Mapping
from pathlib import Path
from typing import Any

DRAFTS = Path(__file__).resolve().parents[1] / "tests" / "designs" / "drafts"
MEASURED = ("orders", "lockout", "sequencer", "river", "redpanda", "dhcp", "token_ring", "views")
DECIDED = ("No bug found", "Known limit", "Bug found")
TARGET_RATIO = 2.0
TWIN = """
from everyway import System
from everyway.language.boundary import parts_of

LIMITS = [(parts_of(System(Right())).measure(name), limit) for name, limit in {bound!r}.items()]


class Twin(Right):
    def within_boundary(self, world):
        return all(measure(world) <= limit for measure, limit in LIMITS)
"""


def measure(model: str) -> tuple[float, dict[str, Any]]:
    """Return the CPU seconds of a quick search, and its brief report."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    command = [sys.executable, "-m", "everyway", "check", model, "--quick", "--on", "1", "--brief"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime, json.loads(done.stdout)


def write_twin(name: str, bound: Mapping[str, float], folder: Path) -> str:
    """Save the twin of a draft, and return the argument that selects it."""
    path = folder / f"{name}.py"
    path.write_text(
        (DRAFTS / path.name).read_text(encoding="utf-8") + TWIN.format(bound=bound), encoding="utf-8"
    )
    return f"{path}:Twin"


def main() -> int:
    """Print one line for each draft; return 1 if one is undecided or misses the target."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", metavar="DRAFT", default=MEASURED)
    has_missed = False
    with tempfile.TemporaryDirectory() as folder:
        for name in parser.parse_args().names:
            seconds, report = measure(f"{DRAFTS / name}.py:Right")
            twin_seconds, twin_report = measure(write_twin(name, report.get("bound", {}), Path(folder)))
            ratio = seconds / twin_seconds
            has_missed |= ratio > TARGET_RATIO or not report["verdict"].startswith(DECIDED)
            print(
                f"{name:12} {seconds:5.1f} s, twin {twin_seconds:5.1f} s, ratio {ratio:.1f}  {report['verdict']}"
            )
            if not twin_report["verdict"].startswith(DECIDED):
                print(f"{'':12} the twin: {twin_report['verdict']}")
    return int(has_missed)


if __name__ == "__main__":
    sys.exit(main())
