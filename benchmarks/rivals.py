"""Builds and runs SPIN and rumur, and parses their output.

Each tool compiles a checker for the model, which is not timed. One run of that checker is measured. States,
transitions, time and memory are taken from the tool's output where it reports them.
"""

from __future__ import annotations

import hashlib
import json
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path

from attrs import frozen

from everyway.support.naming import counted

SPIN_FLAGS = ("-O2", "-DSAFETY", "-DNOREDUCE")
"""Safety only, and no partial-order reduction: all states are to be counted."""

RUMUR_OPTIONS = (
    *("--symmetry-reduction", "off"),
    *("--deadlock-detection", "off"),
    *("--bound", "0"),
    *("--output-format", "machine-readable"),
)
RUMUR_FLAGS = ("-std=c11", "-O3", "-march=native", "-mcx16")
"""The compiler flags that rumur's manual recommends."""


@frozen
class Measurement:
    """The counts, time and memory of one run."""

    name: str
    """The tool's name."""
    states: int
    transitions: int | None
    """Number of steps taken, including self-loops. None if the tool does not report it."""
    seconds: float
    """Time of the search alone, without compilation."""
    bytes_per_state: float | None
    """Peak memory of the search per state, including the hash table and its free slots."""
    note: str = ""


class RivalMissing(Exception):
    """A program that a rival needs is not installed."""


class RivalFailed(Exception):
    """A tool failed to build, stopped early, or reported an error in a correct model."""


def run_spin(
    model: Path, defines: Mapping[str, int], *, hash_bits: int, folder: Path, depth: int = 10_000
) -> Measurement:
    """Run SPIN depth-first on one thread, and return the figures that it reports.

    Args:
        model: the Promela model.
        defines: its macros, e.g. ``{"N": 9}``.
        hash_bits: the base-2 logarithm of the hash table's size, ideally just above that of the state count.
        folder: a cache for the compiled checker.
        depth: the maximum search depth.

    Raises:
        RivalMissing: if SPIN or a C compiler is not installed.
        RivalFailed: if the search is not complete or finds an error.
    """
    spin, compiler = _program("spin", "spin"), _program("gcc", "gcc")
    macros = [f"-D{name}={value}" for name, value in defines.items()]

    def build(directory: Path) -> None:
        source = directory / model.name
        shutil.copyfile(model, source)
        _run([spin, "-a", *macros, source.name], directory)
        checker = directory / "pan.c"
        # SPIN prints only eight digits. Print more, so that the counts can be compared exactly.
        checker.write_text(checker.read_text().replace('printf("%9.8g', 'printf("%.15g'))
        _run([compiler, *SPIN_FLAGS, "-o", "pan", "pan.c"], directory)

    directory = _build_cached(folder, model, [_version(spin, "-V"), *macros, *SPIN_FLAGS], build)
    output = _run(["./pan", f"-m{depth}", f"-w{hash_bits}"], directory)
    if (
        "Search not completed" in output
        or "max search depth too small" in output
        or _extract(r"errors: (\d+)", output) != "0"
    ):
        raise RivalFailed(f"SPIN did not complete {model.name} without an error:\n{output}")
    states = int(_extract(r"(\d+) states, stored", output))
    mebibytes = float(_extract(r"([\d.]+)\s+total actual memory usage", output))
    return Measurement(
        name="SPIN",
        states=states,
        # SPIN counts the arrival in the initial state as a transition.
        transitions=int(_extract(r"(\d+) transitions \(= stored\+matched\)", output)) - 1,
        seconds=float(_extract(r"pan: elapsed time ([\d.e+-]+) seconds", output)),
        bytes_per_state=mebibytes * 2**20 / states,
        note=f"{_extract(r'Spin Version ([0-9.]+)', output)}, depth-first, -w{hash_bits}, 1 thread",
    )


def run_rumur(model: Path, constants: Mapping[str, int], *, folder: Path, threads: int = 1) -> Measurement:
    """Run rumur breadth-first, and return its figures.

    rumur reports only whole seconds and no memory, so time and peak memory are measured for its whole
    process.

    Args:
        model: the Murphi model.
        constants: the constants to substitute in it, e.g. ``{"N": 9}``.
        folder: a cache for the compiled checker.
        threads: the number of search threads.

    Raises:
        RivalMissing: if rumur or a C compiler is not installed.
        RivalFailed: if the search is not complete or finds an error.
    """
    rumur, compiler = _program("rumur", "rumur"), _program("gcc", "gcc")
    settings = [f"{name}={value}" for name, value in constants.items()]
    options = [*RUMUR_OPTIONS, "--threads", str(threads)]
    version = _version(rumur, "--version")

    def build(directory: Path) -> None:
        source = directory / model.name
        source.write_text(_with_constants(model, constants))
        _run([rumur, *options, "--output", "checker.c", source.name], directory)
        _run([compiler, *RUMUR_FLAGS, "-o", "checker", "checker.c", "-lpthread"], directory)

    directory = _build_cached(folder, model, [version, *settings, *options, *RUMUR_FLAGS], build)
    output, seconds, peak = _run_measured(["./checker"], directory)
    if _extract(r'<summary [^>]*errors="(\d+)"', output) != "0":
        raise RivalFailed(f"rumur did not complete {model.name} without an error:\n{output[-4000:]}")
    states = int(_extract(r'<summary states="(\d+)"', output))
    return Measurement(
        name="rumur",
        states=states,
        transitions=int(_extract(r'<summary [^>]*rules_fired="(\d+)"', output)),
        seconds=seconds,
        bytes_per_state=peak / states,
        note=f"{_extract(r'v?(20[0-9.]+)', version)}, breadth-first, {counted(threads, 'thread')}",
    )


def _with_constants(model: Path, constants: Mapping[str, int]) -> str:
    text = model.read_text()
    for name, value in constants.items():
        text, times = re.subn(rf"(?m)^(\s*{re.escape(name)}\s*:\s*)\d+(\s*;)", rf"\g<1>{value}\g<2>", text)
        if times != 1:
            raise RivalFailed(f"{model.name} should have one constant {name}, written as '{name}: 3;'.")
    return text


def _program(name: str, package: str) -> str:
    found = shutil.which(name)
    if found is None:
        raise RivalMissing(f"{name} is not installed. On Debian and Ubuntu: apt install {package}")
    return found


def _version(program: str, option: str) -> str:
    return subprocess.run([program, option], capture_output=True, text=True, check=False).stdout.strip()


def _build_cached(folder: Path, model: Path, settings: Sequence[str], build: Callable[[Path], None]) -> Path:
    """Return the folder with a model's compiled checker, building it unless it is cached.

    The folder's name is a digest of the model and the settings, so any change causes a rebuild.
    """
    digest = hashlib.sha256(model.read_bytes() + "\0".join(settings).encode()).hexdigest()[:16]
    directory = folder / f"{model.name}-{digest}"
    if not directory.exists():
        folder.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=folder) as scratch:
            unfinished = Path(scratch) / "build"
            unfinished.mkdir()
            build(unfinished)
            unfinished.rename(directory)  # last, so that a failed or interrupted build leaves nothing behind
    return directory


def _run(command: Sequence[str], directory: Path) -> str:
    done = subprocess.run(command, cwd=directory, capture_output=True, text=True, check=False)
    if done.returncode:
        raise RivalFailed(f"{' '.join(command)} ended with {done.returncode}:\n{done.stdout}{done.stderr}")
    return done.stdout


_STOPWATCH = """
import json, os, sys, time
begin = time.perf_counter()
child = os.posix_spawn(sys.argv[1], sys.argv[1:], os.environ)
_, status, usage = os.wait4(child, 0)
seconds = time.perf_counter() - begin
print(json.dumps([os.waitstatus_to_exitcode(status), seconds, usage.ru_maxrss]), file=sys.stderr)
"""
"""A script that runs a command and prints its exit code, seconds and peak memory in KiB.

It runs in a small process of its own because a child inherits its parent's peak, and the benchmark's is
large.
"""


def _run_measured(command: Sequence[str], directory: Path) -> tuple[str, float, int]:
    """Run a command, and return its output, its running time in seconds, and its peak memory in bytes."""
    done = subprocess.run(
        [sys.executable, "-I", "-S", "-c", _STOPWATCH, *command],
        cwd=directory,
        capture_output=True,
        text=True,
        check=True,
    )
    code, seconds, kibibytes = json.loads(done.stderr.splitlines()[-1])
    if code < 0:
        raise RivalFailed(f"{' '.join(command)} was killed by signal {-code}.")
    return done.stdout, float(seconds), int(kibibytes) * 1024


def _extract(pattern: str, text: str) -> str:
    match = re.search(pattern, text)
    if not match:
        raise RivalFailed(f"expected something like '{pattern}' in what the tool printed:\n{text[-4000:]}")
    return match[1]
