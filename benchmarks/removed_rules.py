"""Breaks one rule in a copy of the library's Raft or Paxos, and measures whether a quick search finds the bug.

    python benchmarks/removed_rules.py [PREFIX ...]

Most of these bugs need larger parameters than the defaults. The exit code is 1 if more than one is missed.
"""

import math
import sys
import tempfile
import time
from concurrent.futures import ProcessPoolExecutor
from multiprocessing import get_context
from pathlib import Path
from typing import NamedTuple

from everyway import climb
from everyway.explorer.automatic.frontier.checks.work import DEFAULT_WORK

LIBRARY = Path(__file__).resolve().parents[1] / "models"
MAX_MISSED = 1


class Edit(NamedTuple):
    """Replaces the first occurrence of some text in a module of the library."""

    module: str
    old: str
    new: str


EDITS = {
    "raft/no-previous-term": Edit(
        "raft_server",
        "return self.has(append.previous_index, append.previous_term)",
        "return append.previous_index <= len(self.log)",
    ),
    "raft/term-only": Edit(
        "raft_server",
        "(request.last_term, request.last_index) >= self.last",
        "request.last_term >= self.last[0]",
    ),
    "raft/length-only": Edit(
        "raft_server",
        "(request.last_term, request.last_index) >= self.last",
        "request.last_index >= self.last[1]",
    ),
    "raft/figure-8": Edit("raft_server", "return entry.term == self.term", "return True"),
    "raft/rule-5": Edit("raft_server", "        return match\n", "        return len(self.log)\n"),
    "raft/half": Edit(
        "raft_server", "2 * len(servers & self.members) > len", "2 * len(servers & self.members) >= len"
    ),
    "raft/whole-log-acked": Edit(
        "raft_server", "match = max(one.match, answer.match)", "match = len(self.log)"
    ),
    "paxos/lowest": Edit(
        "paxos",
        "return max(reported, key=lambda one: (one.number, one.value))",
        "return min(reported, key=lambda one: (one.number, one.value))",
    ),
    "paxos/no-promise-on-accept": Edit(
        "paxos",
        "self.become(promised=max(self.promised, proposal.number), accepted=proposal)",
        "self.become(accepted=proposal)",
    ),
    "paxos/half": Edit("paxos", "return self.acceptors // 2 + 1", "return (self.acceptors + 1) // 2"),
    "paxos/learn-by-value": Edit(
        "paxos",
        "if proposals.count(one) >= self.quorum)",
        "if len({who for p, who in self.votes if p.value == one.value}) >= self.quorum)",
    ),
}


def write_copy(name: str, folder: Path) -> Path:
    """Write an edited copy of a model, and return its main file."""
    edit = EDITS[name]
    model = name.partition("/")[0]
    for module in {model, edit.module}:
        text = (LIBRARY / f"{module}.py").read_text(encoding="utf-8")
        if module == edit.module:
            if edit.old not in text:
                raise SystemExit(f"{name}: {module}.py no longer contains {edit.old!r}. Update the edit.")
            text = text.replace(edit.old, edit.new, 1)
        text = text.replace(f"from everyway.models.{edit.module} ", f"from {edit.module} ")
        (folder / f"{module}.py").write_text(text, encoding="utf-8")
    return folder / f"{model}.py"


def measure(name: str) -> bool:
    """Search one copy as ``everyway check --quick`` does, print the result, and return whether it has a bug."""
    with tempfile.TemporaryDirectory() as folder:
        file = write_copy(name, Path(folder))
        found = climb(
            str(file), within=math.inf, max_work=DEFAULT_WORK, stop_at_bug=True, workers=1, quick=True
        )
    result = found.mistakes[0] if found.mistakes else "MISSED"
    print(f"{name:28} work {found.work:5.1f} {time.process_time():5.1f} s  {result}", flush=True)
    return bool(found.mistakes)


def main() -> int:
    """Print one line for each edit, and the total."""
    prefixes = tuple(sys.argv[1:]) or ("",)
    results = []
    for name in EDITS:
        if name.startswith(prefixes):
            with ProcessPoolExecutor(1, get_context("fork")) as pool:  # the copies have the same module names
                results.append(pool.submit(measure, name).result())
    print(f"{sum(results)} of {len(results)} found")
    return int(results.count(False) > MAX_MISSED)


if __name__ == "__main__":
    sys.exit(main())
