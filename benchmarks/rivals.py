"""Builds and runs SPIN, and parses its output.

SPIN compiles a checker for the model, which is not timed. All figures are those that this checker reports.
"""

import hashlib
import re
import shutil
import subprocess
import tempfile
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path

from attrs import frozen

SPIN_FLAGS = ("-O2", "-DSAFETY", "-DNOREDUCE")
"""Safety only, and no partial-order reduction: all states are to be counted."""


@frozen
class Measurement:
    """The counts, time and memory of one run."""

    name: str
    """The tool's name."""
    states: int
    transitions: int
    """Number of steps taken, including self-loops."""
    seconds: float
    """Time of the search alone, without compilation."""
    bytes_per_state: float
    """Peak memory of the search per state, including the hash table and its free slots."""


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
    )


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


def _extract(pattern: str, text: str) -> str:
    match = re.search(pattern, text)
    if not match:
        raise RivalFailed(f"expected something like '{pattern}' in what the tool printed:\n{text[-4000:]}")
    return match[1]
