"""Times ``everyway history`` on a folder of histories with known verdicts.

Usage: ``python benchmarks/histories.py FOLDER``. The folder has a file ``expected.tsv`` with the columns ``file``,
``object`` and ``linearizable`` (true or false). Times are CPU seconds for reading and checking, without the start of
Python. The exit code is 1 if a verdict is wrong or a history takes more than ten seconds.
"""

import argparse
import csv
import statistics
import sys
import time
from pathlib import Path

from everyway.recorded.histories.check import check_history
from everyway.recorded.histories.operations import read_history
from everyway.recorded.logs.sources import read_sources

MAX_SECONDS = 10.0


def main() -> int:
    """Print each history's verdict and time, and a summary."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path)
    folder = parser.parse_args().folder
    rows = csv.DictReader((folder / "expected.tsv").read_text(encoding="utf-8").splitlines(), delimiter="\t")
    times, failures = [], 0
    for row in rows:
        started = time.process_time()
        history = read_history(*next(read_sources([folder / row["file"]])), row["object"])
        outcome = check_history(history, max_seconds=MAX_SECONDS).outcome.value
        times.append(time.process_time() - started)
        expected = {"true": "holds", "false": "violated"}[row["linearizable"]]
        is_good = outcome == expected and times[-1] <= MAX_SECONDS
        failures += not is_good
        print(f"{row['file']:<28}{outcome:<10}{times[-1]:6.2f} s{'' if is_good else '  FAILED'}")
    print(
        f"{len(times) - failures} of {len(times)} as expected; "
        f"median {statistics.median(times):.3f} s, maximum {max(times):.2f} s, total {sum(times):.1f} s"
    )
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
