"""Generates the parts of the documentation that derive from the code.

Run ``python docs/generate.py TARGET...``; without a target it makes all but ``site``.

- ``pictures``: the diagrams in ``docs/pictures``.
- ``summaries``: ``models/summaries.txt``.
- ``claims``: ``claims.md``.
- ``frontiers``, ``state-counts``: their sections of ``library.md``. Each takes many minutes; with ``--model NAME``
  they search only that model, and keep the results of the others.
- ``site``: the documentation as a web site, in ``build/site``.
"""

from __future__ import annotations

import argparse
import math
import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Container, Iterator
from pathlib import Path

from everyway import Limits, check, climb
from everyway.automatic.frontier.climb import stop_after
from everyway.automatic.frontier.work import DEFAULT_WORK
from everyway.claims import CLAIMS, SYSTEMS, Calculation, Case, Claim
from everyway.claims.deciding import bounds_of, format_value, name_of
from everyway.claims.references import REFERENCES
from everyway.claims.statement import describe_model, statement
from everyway.explorer.check import as_system
from everyway.language import Model, Network, Protocol, Timeouts
from everyway.models.catalogue import PLACES, SUMMARIES, model
from everyway.reports.frontier_wording import describe_standing
from everyway.reports.wording import summaries
from everyway.support.naming import counted

HERE = Path(__file__).resolve().parent
LIBRARY = HERE / "reference/library.md"
PROTOCOL_CHECKS, PROTOCOL_STATES = 30, 400_000
"""The automatic search of a protocol stops after this many checks, or this many states in total."""
MISSED = "not found | | "
MAX_STATES = 2_000_000
"""The state limit for one row of the state counts."""
OUT_OF_MEMORY_STATES = 100_000
"""The lower bound reported for a search that runs out of memory, since the exact count depends on the machine."""
FRONTIERS_HEADING, STATE_COUNTS_HEADING = "## Faults that each protocol survives", "## State counts"
BUGS_HEADING = "## Bugs in the wrong variants"


def legend() -> list[str]:
    """Return a table that explains the short names of timeout modes and networks."""
    return [
        "| term | meaning |",
        "|---|---|",
        *(f"| {mode.value} timeouts | {mode.description} |" for mode in (Timeouts.LATE, Timeouts.EARLY)),
        *(f"| {network.value} network | {network.description} |" for network in Network),
        "",
    ]


def claims_page() -> str:
    """Return the text of ``claims.md``."""
    return "\n".join(
        [
            "# Commonly taught claims",
            "",
            "Each claim about a classic protocol is true, false, or true under an assumption that it omits.",
            "It is followed by the reason, the [paper](#references) that settles it, and the results of its checks.",
            "Names in parentheses are model variants; `as-noted` is the protocol as it is commonly taught.",
            "",
            "`everyway claims` runs all checks, `everyway claims paxos` those of one system, and",
            "`everyway claims --report claims.html` draws every counterexample and witness.",
            "`docs/generate.py` generates this page from `everyway/claims/`.",
            "",
            *legend(),
            *(
                line
                for system in dict.fromkeys(claim.system for claim in CLAIMS)
                for line in [f"## {SYSTEMS[system]}", "", *_claims_of(system)]
            ),
            "## References",
            "",
            *(f"- {citation}: {title}" for citation, title in REFERENCES.items()),
            "",
        ]
    )


def _claims_of(system: str) -> Iterator[str]:
    for claim in CLAIMS:
        if claim.system == system:
            yield from _claim(claim)


def _claim(claim: Claim) -> Iterator[str]:
    yield f"### `{claim.id}`"
    yield ""
    reference = f" ({claim.reference})" if claim.reference else ""
    yield f"**{claim.ruling.value.capitalize()}:** {claim.sentence} *{claim.why}*{reference}"
    yield ""
    for case in claim.cases:
        yield f"- {_format(case)}"
    if claim.cases:
        yield ""


def _format(case: Case | Calculation) -> str:
    if isinstance(case, Calculation):
        return f"{describe_model(case.subject)}, {case.words}: {format_value(case.formula)}"
    _, _, parameters = name_of(case).partition(", ")
    steps = counted(case.length, "step") if case.length else ""
    details = "; ".join(filter(None, [case.when, steps, parameters, bounds_of(case)]))
    return f"{statement(case, case.expected.value)}" + (f" ({details})" if details else "")


def library_page(frontiers: str | None = None, state_counts: str | None = None) -> str:
    """Return the text of ``library.md``. A section that is not given is copied from the current page."""
    page = LIBRARY.read_text(encoding="utf-8")
    first, second = page.index(FRONTIERS_HEADING), page.index(STATE_COUNTS_HEADING)
    return "\n".join(
        [
            "# The protocol library",
            "",
            "Results for every built-in model: [the faults that it survives](#faults-that-each-protocol-survives),",
            "[the bugs of its wrong variants](#bugs-in-the-wrong-variants), and [its state counts](#state-counts).",
            "`everyway list` shows the models, and `docs/generate.py` generates this page.",
            "",
            *legend(),
            frontiers or page[first : second - 1],
            state_counts or page[second:],
        ]
    )


def listed_cells(heading: str) -> dict[tuple[str, str], str]:
    """Return the rest of each table row in a section of ``library.md``, by model and variant."""
    rows = re.findall(r"^\| (\S+) \| (\S*) \| (.*) \|$", listed_section(heading), re.M)
    return {(name, variant): cells for name, variant, cells in rows}


def listed_section(heading: str) -> str:
    """Return the text of ``library.md`` from a heading to the next one of any level; "" if the heading is missing."""
    _, found, rest = LIBRARY.read_text(encoding="utf-8").partition(f"{heading}\n")
    return found + rest.partition("\n#")[0]


def state_counts_section(searched: Container[str] = PLACES) -> str:
    """Return the section on state counts. Models that are not ``searched`` keep the rows that they have."""
    listed = listed_cells(STATE_COUNTS_HEADING)
    lines = [
        STATE_COUNTS_HEADING,
        "",
        "Each model and variant is searched with its default parameters, all of its promises and no faults.",
        "States that differ only by a permutation of interchangeable nodes count as one. The counts are the same for",
        "every engine and machine; the seconds are from one machine and only show which models are quick.",
        "",
        "| model | variant | parameters and bounds | states | transitions | depth | seconds |",
        "|---|---|---|--:|--:|--:|--:|",
    ]
    for name in PLACES:
        kind = model(name)
        for variant, varied in [("", kind), *kind.variants().items()]:
            row = listed.get((name, variant))
            if row is None or name in searched:
                row = state_count(varied)
                print(name, variant, row, file=sys.stderr, flush=True)
            lines.append(f"| {name} | {variant} | {row} |")
    return "\n".join([*lines, ""])


def state_count(kind: type[Model]) -> str:
    """Return one model's table cells: bounds, states, transitions, depth and seconds."""
    system = as_system(kind)
    parameters = ", ".join(str(getattr(system, "protocol", system)).split(", ")[1:])
    started = time.perf_counter()
    report = check(system, limits=Limits(max_states=MAX_STATES))
    seconds = time.perf_counter() - started
    statistics = report.statistics
    bounds = "; ".join(words for words in (parameters, getattr(system, "bounds", "")) if words)
    counts = f"{statistics.states:,} | {statistics.transitions:,} | {statistics.depth}"
    if not report.is_complete:
        least = MAX_STATES if report.stopped_by == "max_states" else OUT_OF_MEMORY_STATES
        counts = f"more than {least:,} | |"
    return f"{bounds} | {counts} | {seconds:.1f}"


def frontiers_section(searched: Container[str] = PLACES) -> str:
    """Return the sections on survived faults and on bugs. Models that are not ``searched`` keep their results."""
    frontiers: list[str] = []
    for name in PLACES:
        if issubclass(model(name), Protocol):
            kept = "" if name in searched else listed_section(f"### {name}")
            frontiers.append(kept or "\n".join(frontier_of(name)))
    listed = listed_cells(BUGS_HEADING)
    found: list[str] = []
    missed: list[str] = []
    for name, variant in wrong_variants():
        row = listed.get((name, variant))
        if row is None or name in searched:
            row = bug_of(name, variant)
            print(name, variant, row, file=sys.stderr, flush=True)
        (found if row != MISSED else missed).append(f"| {name} | {variant} | {row} |")
    return "\n".join(
        [
            FRONTIERS_HEADING,
            "",
            f"These are the results of `everyway check MODEL`, stopped after {PROTOCOL_CHECKS} checks or "
            f"{PROTOCOL_STATES:,} states. A longer search",
            "covers more combinations of faults. [What a protocol survives](frontier.md) explains the notation.",
            "",
            *frontiers,
            BUGS_HEADING,
            "",
            f"The same search finds the bug in {len(found)} of the {len(found) + len(missed)} variants that are "
            "marked as wrong. It stops at the first",
            "bug, and has the default work budget.",
            "",
            "| model | variant | promise | broken by | steps |",
            "|---|---|---|---|--:|",
            *found,
            *missed,
            "",
        ]
    )


def frontier_of(name: str) -> list[str]:
    """Return the lines that report the faults that one protocol survives."""
    found = climb(
        model(name), workers=1, within=math.inf, on_progress=stop_after(PROTOCOL_CHECKS, PROTOCOL_STATES)
    )
    print(name, f"{found.seconds:.1f} s", file=sys.stderr, flush=True)
    system = found.check.system
    alike: dict[str, list[str]] = {}
    for standing in found.standings:
        words = "; ".join(line.rstrip(".") for line, _ in describe_standing(found, standing))
        alike.setdefault(words, []).append(standing.property.name)
    setting = f"{system}; {system.timeouts.value} timeouts, {system.network_description}"
    lines = [f"- **{', '.join(names)}**: {words}" for words, names in alike.items()]
    return [f"### {name}", "", setting, "", *lines, ""]


def wrong_variants() -> list[tuple[str, str]]:
    """Return the model and the name of each variant that is marked as wrong."""
    return [
        (name, variant)
        for name in PLACES
        if issubclass(model(name), Protocol)
        for variant, kind in model(name).variants().items()
        if (kind.__doc__ or "").startswith("Wrong")
    ]


def bug_of(name: str, variant: str) -> str:
    """Return a wrong variant's table cells: the violated promise, the faults needed, and the number of steps."""
    kind, stop = model(name).variants()[variant], stop_after(10**9, 10**12, stop_at_first_bug=True)
    found = climb(kind, workers=1, within=math.inf, max_work=DEFAULT_WORK, on_progress=stop)
    print(f"work {found.work:.1f}", end=" ", file=sys.stderr)
    if not found.mistakes:
        return MISSED
    first = found.mistakes[0]
    return f"{first.verdict.property.name} | {first.combination.describe()} | {first.length}"


PICTURES = {
    "transfer": "check README.py --duplicates 1",
    "2pc-blocking": "check 2pc --crashes 1",
    "3pc-partition": "check 3pc --partitions 1 --property agreement",
    "duel": "check duel --crashes 0",
    "3pc-late-no": "check 3pc --variant as-noted --delay 1..10ms --timeout-of participant=29ms --property agreement",
    "proof-adopt-any": "prove paxos --variant adopt-any",
    "row": "check backend.py:Row --max-states 1000",
    "cron": "check backend.py:Cron --max-states 1000",
    "cache": "check backend.py:Cache --max-states 1000",
}
"""The pictures of the documentation, each with the command that draws it."""

RUNS = {
    "tickets": "check tutorial_2.py --premature 1",
    "tickets-again": "check tutorial_3.py --premature 1",
    "leader-workers": "check leader-workers --crashes 1:worker -p exactly-once",
    "split-brain": "check split-brain --variant as-noted --members 4 -p smaller-stops",
    "cap": "check cap --variant ap --crashes 0 -p linearizable",
    "2pc": "check 2pc --crashes 1:C -p non-blocking",
    "3pc": "check 3pc --variant as-noted --timeouts early -p agreement",
    "outbox": "check outbox --variant as-noted --crashes 1:C --restarts 1 -p exactly-once",
    "paxos": "check paxos --variant notes-ge --learners 0 -p agreement",
    "duel": "check duel --crashes 0 -p something-is-accepted",
    "raft": "check raft --variant as-noted --crashes 0 -p election-safety",
}
"""The run pages that are part of the site, each with the command that saves it."""


def draw_pictures(folder: Path) -> None:
    """Save all pictures of the documentation in a folder."""
    from everyway.docs.route_picture import route_svg

    for name, command in PICTURES.items():
        _everyway(command, "--theme", "auto", "--diagram", str(folder / f"{name}.svg"))
    _everyway(PICTURES["3pc-partition"], "--theme", "auto", "--graph", str(folder / "3pc-states.svg"))
    (folder / "route.svg").write_text(route_svg(), encoding="utf-8")


def build_site() -> None:
    """Build the site in ``build/site``; raise ``CalledProcessError`` if it has a broken link."""
    for name, command in RUNS.items():
        _everyway(command, "--report", str(HERE / "runs" / f"{name}.html"))
    subprocess.run([sys.executable, "-m", "zensical", "build", "--strict"], cwd=HERE.parent, check=True)


def _everyway(command: str, *more: str) -> None:
    """Run a command in a temporary folder that holds the Python code of the page that it names.

    ``backend.py`` has all code blocks of ``backend.md``, and ``tutorial_2.py`` the first two of ``tutorial.md``.
    """
    with tempfile.TemporaryDirectory() as folder:
        for page in HERE.rglob("*.md"):
            blocks = re.findall(r"```python\n(.*?)```", page.read_text(encoding="utf-8"), re.S)
            if f"{page.stem}.py" in command or f"{page.stem}_" in command:
                for number in range(1, len(blocks) + 1):
                    Path(folder, f"{page.stem}_{number}.py").write_text(
                        "\n".join(blocks[:number]), encoding="utf-8"
                    )
                Path(folder, f"{page.stem}.py").write_text("\n".join(blocks), encoding="utf-8")
        words = [sys.executable, "-m", "everyway", *command.split(), *more]
        subprocess.run(words, check=False, stdout=subprocess.DEVNULL, cwd=folder)


PAGES = ("claims", "state-counts", "frontiers")


if __name__ == "__main__":
    known = ["pictures", "site", "summaries", *PAGES]
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("targets", nargs="*", metavar="TARGET")
    parser.add_argument("--model", action="append", choices=PLACES, metavar="NAME", help="may be repeated")
    arguments = parser.parse_args()
    searched = arguments.model or PLACES
    asked = arguments.targets or ["pictures", "summaries", *PAGES]
    unknown = [name for name in asked if name not in known]
    if unknown:
        parser.error(f"unknown target {', '.join(unknown)}. Known: {', '.join(known)}.")
    if "pictures" in asked:
        draw_pictures(HERE / "pictures")
    if "summaries" in asked:
        SUMMARIES.write_text(summaries(), encoding="utf-8")
    if "site" in asked:
        build_site()
    if "claims" in asked:
        (HERE / "reference/claims.md").write_text(claims_page(), encoding="utf-8")
    if "frontiers" in asked:
        LIBRARY.write_text(library_page(frontiers=frontiers_section(searched)), encoding="utf-8")
    if "state-counts" in asked:
        LIBRARY.write_text(library_page(state_counts=state_counts_section(searched)), encoding="utf-8")
