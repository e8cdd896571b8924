"""Generates the parts of the documentation that derive from the code.

Run ``python docs/generate.py TARGET...``; without a target it makes all but ``site``.

- ``pictures``: the diagrams in ``docs/pictures``.
- ``summaries``: ``models/summaries.txt``.
- ``api``, ``options``, ``claims``: these pages of ``docs/reference``.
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
from collections.abc import Container
from pathlib import Path

from everyway import Limits, check, climb
from everyway.automatic.frontier.climb import stop_after
from everyway.automatic.frontier.work import DEFAULT_WORK
from everyway.claims import CLAIMS, SYSTEMS, Claim
from everyway.claims.claim import Ruling
from everyway.claims.references import REFERENCES
from everyway.docs.listings import stages
from everyway.docs.options_page import options_page
from everyway.docs.tables import table
from everyway.explorer.check import as_system
from everyway.language import Model, Network, Protocol, Timeouts
from everyway.models.catalogue import PLACES, SUMMARIES, model
from everyway.reports.frontier_wording import LineKind, describe_standing
from everyway.reports.wording import summaries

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
    blocks = [
        "# Commonly taught claims",
        "```console\neveryway claims 3pc.delayed-abort --diagram run.svg\n```",
        "This checks one claim, prints the reason for its ruling and the bounds of each check, and draws its first\n"
        "run. `everyway claims paxos` checks the claims about one system, and `--report claims.html` draws all runs.\n"
        '"It depends" means true under an assumption that the claim omits. This page is generated.',
    ]
    for system in dict.fromkeys(claim.system for claim in CLAIMS):
        rows = [_claim_row(claim) for claim in CLAIMS if claim.system == system]
        blocks += [f"## {SYSTEMS[system]}", table(("claim", "ruling", "`everyway claims ...`"), rows)]
    references = "\n".join(f"- {citation}: {title}" for citation, title in REFERENCES.items())
    return "\n\n".join([*blocks, "## References", "The command cites these papers.", references]) + "\n"


def _claim_row(claim: Claim) -> tuple[str, str, str]:
    is_disputed = claim.ruling in (Ruling.FALSE, Ruling.CONDITIONAL)
    ruling = f"**{claim.ruling.value}**: {claim.why}" if is_disputed else claim.ruling.value
    return claim.sentence, ruling, f"`{claim.id}`"


def library_page(frontiers: str | None = None, state_counts: str | None = None) -> str:
    """Return the text of ``library.md``. A section that is not given is copied from the current page."""
    page = LIBRARY.read_text(encoding="utf-8")
    first, second = page.index(FRONTIERS_HEADING), page.index(STATE_COUNTS_HEADING)
    return "\n".join(
        [
            "# The protocol library",
            "",
            "```console\neveryway show 2pc\neveryway check 2pc --variant no-retry --losses 1\n```",
            "",
            "Results for every built-in model: [the faults that it survives](#faults-that-each-protocol-survives),",
            "[the bugs of its wrong variants](#bugs-in-the-wrong-variants), and [its state counts](#state-counts).",
            "`everyway list` shows the models, and `docs/generate.py` generates this page.",
            "",
            table(("model", "in Python"), [(name, _import_of(place)) for name, place in PLACES.items()]),
            "",
            'A variant is a subclass in the same module, and also `TwoPhaseCommit.variants()["no-retry"]`.',
            "",
            *legend(),
            frontiers or page[first : second - 1],
            state_counts or page[second:],
        ]
    )


def _import_of(place: str) -> str:
    module, _, name = place.partition(":")
    return f"`from {module} import {name}`"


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
        "every engine and machine. A variant lists only the parameters and bounds in which it differs from its model.",
        "",
        "| model | variant | parameters and bounds | states | transitions | depth |",
        "|---|---|---|--:|--:|--:|",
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
    """Return one model's table cells: bounds, states, transitions and depth."""
    report = check(kind, limits=Limits(max_states=MAX_STATES))
    statistics = report.statistics
    implied = _settings(kind.textbook()) if kind.variant else ["no faults"]
    bounds = ", ".join(setting for setting in _settings(kind) if setting not in implied)
    counts = f"{statistics.states:,} | {statistics.transitions:,} | {statistics.depth}"
    if not report.is_complete:
        least = MAX_STATES if report.stopped_by == "max_states" else OUT_OF_MEMORY_STATES
        counts = f"more than {least:,} | |"
    return f"{bounds} | {counts}"


def _settings(kind: type[Model]) -> list[str]:
    """Return the default parameters and bounds of a model, each as a phrase."""
    system = as_system(kind)
    _, *parameters = str(getattr(system, "protocol", system)).split(", ")
    return [*parameters, *filter(None, getattr(system, "bounds", "").split(", "))]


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
            "covers more combinations of faults. [The automatic search](../how-to/frontier.md) explains the notation,",
            "and the [state counts](#state-counts) list the default parameters and bounds.",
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
    alike: dict[tuple[str, str], list[str]] = {}
    for standing in found.standings:
        kept, broken = [], []
        for line, kind in describe_standing(found, standing):
            if kind in (LineKind.BUG, LineKind.KNOWN_LIMIT):
                broken.append(line.rstrip("."))
            else:
                kept.append(line.rstrip("."))
        alike.setdefault(("; ".join(kept), "; ".join(broken)), []).append(standing.property.name)
    rows = [(", ".join(names), *cells) for cells, names in alike.items()]
    return [f"### {name}", "", table(("promises", "holds", "fails"), rows), ""]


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
    "tickets": "check tutorial_2.py --premature 1",
    "tickets-again": "check tutorial_3.py --premature 1",
    "leader-crash": "check leader-workers --crashes 1:leader -p at-least-once",
    "worker-crash": "check leader-workers --crashes 1:worker -p exactly-once",
    "split-brain": "check split-brain --variant textbook --crashes 0",
    "cap-cp": "check cap --partitions 1 -p available",
    "cap-ap": "check cap --variant ap --partitions 1 -p linearizable",
    "base": "check base-store --replicas 2 --losses 1 -p eventual -p every-write-has-arrived",
    "2pc-waiting": "claims 2pc.sync-blocking",
    "2pc-commit-crash": "claims 2pc.commit-phase-crash",
    "2pc-lost-commit": "check 2pc --variant textbook --losses 1:commit -p non-blocking",
    "2pc-one-no": "claims 2pc.one-failure-aborts",
    "3pc-lost-abort": "check 3pc --variant textbook --losses 1:abort -p agreement",
    "3pc-late-abort": "claims 3pc.delayed-abort",
    "outbox": "check outbox --variant textbook --orders 1 --losses 1",
    "paxos-strict": "check paxos --variant textbook --learners 0 -p can-finish",
    "paxos-two-values": "check paxos --variant notes-ge --learners 0 -p agreement",
    "raft": "check raft --variant textbook --crashes 0 -p election-safety",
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


def draw_pictures(folder: Path) -> None:
    """Save all pictures of the documentation in a folder."""
    from everyway.docs.route_picture import route_svg

    for name, command in PICTURES.items():
        options = ("--on", "1") if command.startswith("claims") else ("--theme", "auto")
        _everyway(command, *options, "--diagram", str(folder / f"{name}.svg"))
    _everyway(PICTURES["3pc-partition"], "--theme", "auto", "--graph", str(folder / "3pc-states.svg"))
    (folder / "route.svg").write_text(route_svg(), encoding="utf-8")


def build_site() -> None:
    """Build the site in ``build/site``; raise ``CalledProcessError`` if it has a broken link."""
    subprocess.run([sys.executable, "-m", "zensical", "build", "--strict"], cwd=HERE.parent, check=True)


def _everyway(command: str, *more: str) -> None:
    """Run a command in a temporary folder that holds the Python code of the page that it names.

    ``backend.py`` has all code blocks of ``backend.md``, and ``tutorial_2.py`` the first two of ``tutorial.md``.
    """
    with tempfile.TemporaryDirectory() as folder:
        if file := re.search(r"([A-Za-z]+)(?:_(\d+))?\.py", command):
            name, count = file.groups()
            page = HERE.parent / "README.md" if name == "README" else next(HERE.rglob(f"{name}.md"))
            versions = stages(page.read_text(encoding="utf-8"))
            code = versions[int(count) - 1] if count else versions[-1]
            Path(folder, file[0]).write_text(code, encoding="utf-8")
        words = [sys.executable, "-m", "everyway", *command.split(), *more]
        subprocess.run(words, check=False, stdout=subprocess.DEVNULL, cwd=folder)


PAGES = ("api", "options", "claims", "state-counts", "frontiers")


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
    if "api" in asked:
        from everyway.docs.api_page import api_page

        (HERE / "reference/api.md").write_text(api_page(), encoding="utf-8")
    if "options" in asked:
        (HERE / "reference/options.md").write_text(options_page(), encoding="utf-8")
    if "claims" in asked:
        (HERE / "reference/claims.md").write_text(claims_page(), encoding="utf-8")
    if "frontiers" in asked:
        LIBRARY.write_text(library_page(frontiers=frontiers_section(searched)), encoding="utf-8")
    if "state-counts" in asked:
        LIBRARY.write_text(library_page(state_counts=state_counts_section(searched)), encoding="utf-8")
