"""Measures trace validation on unambiguous logs: ``python benchmarks/logs.py [LINES...]``.

Prints CPU time and the growth of resident memory for each size, measured in a fresh process.
"""

import json
import sys
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

import psutil
from attrs import frozen

from everyway import Message, Node, Outcome, Protocol, choice, on, volatile
from everyway.recorded.trace_validation import explain_logs


@frozen
class Put(Message):
    """A write request."""

    number: int


@frozen
class Client(Node):
    """Sends numbered requests."""

    sent: int = volatile(0)

    @choice
    def send_next(self):
        """Send the next request."""
        return self.become(sent=self.sent + 1).send("server", Put(self.sent + 1))


@frozen
class Server(Node):
    """Stores the latest request."""

    last: int = volatile(0)

    @on(Put)
    def store(self, put):
        """Store the request's number."""
        return self.become(last=put.number)


class Store(Protocol):
    """No state repeats, so every line calls a handler: the worst case for the caches."""

    def nodes(self):
        """Return one client and one server."""
        return {"client": Client(), "server": Server()}


def log_lines(count: int) -> Iterator[dict]:
    """Yield the records of a correct run."""
    for number in range(1, count // 2 + 1):
        yield {"node": "client", "event": "send_next", "state": {"sent": number}, "time": 2 * number}
        received = {"event": "receive", "message": {"type": "Put", "number": number}, "from": "client"}
        yield {"node": "server", **received, "state": {"last": number}, "time": 2 * number + 1}


def measure(count: int) -> str:
    """Check a log of ``count`` lines, and return a row of the table."""
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "run.jsonl")
        with path.open("w") as file:
            file.writelines(json.dumps(line) + "\n" for line in log_lines(count))
        memory, start = psutil.Process().memory_info().rss, time.process_time()
        report = explain_logs(Store(), [path], max_seconds=3600)
        seconds = time.process_time() - start
    assert report.outcome is Outcome.HOLDS
    mebibytes = (psutil.Process().memory_info().rss - memory) / 2**20
    return f"| {count:,} | {seconds:.1f} | {count / seconds:,.0f} | {mebibytes:.0f} |"


if __name__ == "__main__":
    print("| lines | CPU seconds | lines per second | MiB |\n|---|---|---|---|")
    for size in map(int, sys.argv[1:] or (6_000, 60_000, 600_000)):
        with ProcessPoolExecutor(1) as pool:
            print(pool.submit(measure, size).result(), flush=True)
