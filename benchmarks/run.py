"""The benchmarks: everyway, SPIN and rumur, side by side in one run.

    python benchmarks/run.py                     everything, five rounds; writes benchmarks/results.md
    python benchmarks/run.py --quick             small models, one round: a smoke test
    python benchmarks/run.py --only paxos        one part of it

The contestants take turns, round by round, so that changes in machine load affect all alike. Each runs in its own
process. A count that differs from the known one ends the run. ``README.md`` explains what is measured and why the
comparison is fair.
"""

from __future__ import annotations

import argparse
import json
import os
import sys
import tempfile
from collections.abc import Callable, Sequence
from pathlib import Path

import attrs
from child import CHILDREN, HERE
from conditions import conditions
from measured import BenchmarkFailed
from parts import gray_lamport, paxos, startup, symmetry
from race import Settings
from rich.console import Console
from rivals import RivalFailed
from tables import WIDTH, Part, as_markdown, show, tables_of

RESULTS = HERE / "results.md"


PARTS: dict[str, Callable[[Settings], Part]] = {
    "gray-lamport": gray_lamport,
    "paxos": paxos,
    "symmetry": symmetry,
    "startup": startup,
}


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the benchmarks; return the exit code."""
    parser = argparse.ArgumentParser(description="Measure everyway beside SPIN and rumur.")
    parser.add_argument("--repeat", type=int, help="how many rounds; by default 5, with --quick 1")
    parser.add_argument("--only", nargs="+", choices=list(PARTS), help="only these parts")
    parser.add_argument("--quick", action="store_true", help="a smoke test on small models")
    parser.add_argument(
        "--output",
        type=Path,
        help="the Markdown file for the results; by default benchmarks/results.md for a full run, and none "
        "otherwise",
    )
    parser.add_argument("--child", help=argparse.SUPPRESS)
    options = parser.parse_args(arguments)
    if options.child:
        task, its_arguments = json.loads(options.child)
        print(json.dumps(attrs.asdict(CHILDREN[task](**its_arguments))))
        return 0
    rounds = options.repeat if options.repeat is not None else 1 if options.quick else 5
    if rounds < 1:
        parser.error(f"--repeat must be 1 or more, not {rounds}.")
    output = options.output or (None if options.quick or options.only else RESULTS)
    load = os.getloadavg()[0]
    with tempfile.TemporaryDirectory(prefix="everyway-benchmarks-") as folder:
        settings = Settings(rounds, options.quick, Path(folder), Console(stderr=True, highlight=False))
        try:
            parts = [PARTS[name](settings) for name in options.only or PARTS]
        except (BenchmarkFailed, RivalFailed) as reason:
            settings.progress.print(f"\n{reason}", style="red", markup=False)
            return 1
    text, tables = conditions(settings, load), tables_of(parts)
    screen = Console()
    # A table that is piped into a file need not fit on a screen.
    show(screen if screen.is_terminal else Console(width=WIDTH), text, tables)
    if output:
        output.write_text(as_markdown(text, tables), encoding="utf-8")
    return 0


if __name__ == "__main__":
    sys.exit(main())
