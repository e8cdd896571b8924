"""The parts of the benchmarks. Each compares several tools or configurations on one model."""

from __future__ import annotations

import shutil
import subprocess
import sys
import time
from pathlib import Path
from statistics import median

from child import HERE
from contestants import (
    BARE,
    EVERYWAY,
    RUMUR,
    SPIN,
    Contestant,
    everyway,
    hash_bits,
)
from goals import Goal, Goals
from known import GRAY_LAMPORT, PAXOS, orbits
from measured import BenchmarkFailed, OutOfTime, Run
from race import Settings, race
from rivals import run_rumur, run_spin
from tables import Part, Table, spread, table_of

PATIENCE = 180
"""The time limit of a search with symmetry, in seconds; well above the target."""


SYMMETRY_TIME = "20 managers: the whole process"


SYMMETRY_MEMORY = "20 managers: the most memory in use"


def gray_lamport(settings: Settings) -> Part:
    """Compare the tools on Gray & Lamport's two-phase commit."""
    managers = 7 if settings.is_quick else 9
    states, transitions = GRAY_LAMPORT[managers]
    task = {"model": "gray-lamport", "size": [managers]}

    def spin() -> Run:
        bits = hash_bits(states)
        return Run.of(
            run_spin(HERE / "gray_lamport.pml", {"N": managers}, hash_bits=bits, folder=settings.folder)
        )

    def rumur() -> Run:
        return Run.of(run_rumur(HERE / "gray_lamport.m", {"N": managers}, folder=settings.folder))

    runs, remarks = race(
        f"Gray & Lamport, {managers} managers",
        [
            everyway(EVERYWAY, **task),
            everyway(BARE, **task, has_property=False),
            Contestant(SPIN, spin),
            Contestant(RUMUR, rumur),
        ],
        states,
        transitions,
        settings,
    )
    goals = Goals(f"Gray & Lamport, {managers}", runs, is_judged=not settings.is_quick)
    goals.faster(EVERYWAY, SPIN, at_least=4)
    goals.faster(EVERYWAY, RUMUR, at_least=20)
    goals.small(EVERYWAY, at_most=40)
    return Part(
        [table_of(f"Gray & Lamport's two-phase commit, {managers} managers", runs, remarks)], goals.all
    )


def paxos(settings: Settings) -> Part:
    """Compare the tools on Paxos."""
    acceptors, proposers = size = (3, 2) if settings.is_quick else (3, 3)
    states, transitions = PAXOS[size]
    task = {"model": "paxos", "size": [acceptors, proposers]}

    def spin() -> Run:
        macros = {"A": acceptors, "P": proposers}
        bits = hash_bits(states)
        return Run.of(run_spin(HERE / "paxos.pml", macros, hash_bits=bits, folder=settings.folder))

    title = f"Paxos, {acceptors} acceptors, {proposers} proposers"
    runs, remarks = race(
        title,
        [
            everyway(EVERYWAY, **task),
            Contestant(SPIN, spin),
        ],
        states,
        transitions,
        settings,
    )
    goals = Goals(f"Paxos, {acceptors}/{proposers}", runs, is_judged=not settings.is_quick)
    goals.faster(EVERYWAY, SPIN)
    goals.small(EVERYWAY)
    return Part([table_of(title, runs, remarks)], goals.all)


def symmetry(settings: Settings) -> Part:
    """Measure Gray & Lamport's two-phase commit with interchangeable managers."""
    sizes = (5, 8) if settings.is_quick else (5, 20)
    title = "Symmetry: Gray & Lamport, managers that are interchangeable"
    goals, rows, remarks = [], [], []
    for managers in sizes:
        contestant = everyway(
            EVERYWAY, time_limit=PATIENCE, model="gray-lamport", size=[managers], symmetry=True
        )
        try:
            runs, _ = race(f"symmetry, {managers} managers", [contestant], orbits(managers), None, settings)
        except OutOfTime:
            settings.progress.print("was ended")
            remarks.append(f"With {managers} managers the search was ended after {PATIENCE:g} s.")
            goals.append(Goal("symmetry", SYMMETRY_TIME, f"> {PATIENCE:g} s", "< 60 s", False))
            continue
        walls = [run.wall or 0.0 for run in runs[EVERYWAY]]
        peak = max(run.peak or 0 for run in runs[EVERYWAY]) / 2**30
        rows.append(
            (
                f"{managers} managers",
                f"{orbits(managers):,}",
                *spread([run.seconds for run in runs[EVERYWAY]]),
                f"{median(walls):.2f}",
                f"{peak:.2f}",
            )
        )
        if managers == 20:
            goals.append(
                Goal("symmetry", SYMMETRY_TIME, f"{median(walls):.1f} s", "< 60 s", median(walls) < 60)
            )
            goals.append(Goal("symmetry", SYMMETRY_MEMORY, f"{peak:.2f} GiB", "< 4 GiB", peak < 4))
    columns = ("", "states up to renaming", "median s", "min–max s", "process s", "peak GiB")
    return Part([Table(title, columns, rows, remarks)], goals)


CHECK = "everyway check 2pc --crashes 0"
"""A single small check."""


def startup(settings: Settings) -> Part:
    """Measure the time to import everyway, and to run a small check from the shell."""
    beside = Path(sys.executable).parent / "everyway"
    program = str(beside) if beside.exists() else shutil.which("everyway")
    remarks = []
    commands = {
        "python, nothing imported": [sys.executable, "-c", "pass"],
        "python, import everyway": [sys.executable, "-c", "from everyway import check"],
    }
    if program:
        commands[CHECK] = [program, *CHECK.split()[1:]]
    else:
        remarks.append(f"{CHECK} is left out: the program is not beside this Python, nor on the path.")
    seconds: dict[str, list[float]] = {name: [] for name in commands}
    for number in range(max(5, settings.rounds) + 1):
        for name, command in commands.items():
            begin = time.perf_counter()
            # Run outside the repository, where Python would import the source folder instead of the package.
            done = subprocess.run(command, cwd=settings.folder, capture_output=True, text=True, check=False)
            if done.returncode:
                raise BenchmarkFailed(f"{name} ended with {done.returncode}:\n{done.stdout}{done.stderr}")
            if number:  # the first run is a warm-up
                seconds[name].append(time.perf_counter() - begin)
    rows = [(name, *spread(times)) for name, times in seconds.items()]
    bare, imported = (median(seconds[name]) for name in list(commands)[:2])
    goals = [
        Goal(
            "start-up",
            "import everyway, less Python itself",
            f"{imported - bare:.3f} s",
            "< 0.3 s",
            imported - bare < 0.3,
        )
    ]
    if program:
        whole = median(seconds[CHECK])
        goals.append(Goal("start-up", f"{CHECK}, from the shell", f"{whole:.3f} s", "< 1.0 s", whole < 1))
    return Part([Table("Start-up, warm", ("", "median s", "min–max s"), rows, remarks)], goals)
