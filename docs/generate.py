"""Writes what is made from the code: the pictures, ``claims.md`` from the claims, ``state-counts.md`` and
``frontiers.md`` by checking.

Run it as ``python docs/generate.py pictures``, or with ``claims``, ``state-counts`` or ``frontiers``; the latter two
take many minutes. With ``site`` it builds the documentation as a site, in ``build/site``.
"""

from __future__ import annotations

import math
import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from everyway import Limits, check, climb
from everyway.claims import CLAIMS, SYSTEMS, Calculation, Case, Claim
from everyway.claims.deciding import bounds_of, format_value, name_of
from everyway.claims.statement import describe_model, statement
from everyway.explorer.check import as_system
from everyway.explorer.frontier.climb import stop_after
from everyway.language import Model, Protocol
from everyway.models.catalogue import PLACES, SUMMARIES, model
from everyway.reports.frontier_wording import describe_standing
from everyway.reports.wording import summaries

HERE = Path(__file__).resolve().parent
CHECKS, STATES = 30, 400_000
"""For the page of frontiers a climb of a protocol ends after so many checks, or so many states in all."""
MOST_CHECKS, MOST_STATES_IN_ALL = 160, 2_000_000
"""The same for a variant, unless its mistake is found before."""
MISSED = "not found | | "
MOST_STATES = 2_000_000
A_LOT = 100_000
"""What is said of a space that filled the memory first; where exactly depends on the machine."""


def claims_page() -> str:
    """Return the page of claims."""
    return "\n".join(
        [
            "# What the study notes claim",
            "",
            "Made by `docs/generate.py` from `models/claims/`. `everyway claims` decides them; `everyway claims paxos` "
            "shows the cases of",
            "one system, and `everyway claims --report claims.html` a diagram of every counterexample and witness.",
            "",
            "Each sentence of the notes is true, false, or true under an assumption that it does not make. Under it "
            "stands what is true",
            "of which model, as the checks find it; names in parentheses are variants, most of them with a mistake.",
            "",
            *(
                line
                for system in dict.fromkeys(claim.system for claim in CLAIMS)
                for line in [f"## {SYSTEMS[system]}", "", *_claims_of(system)]
            ),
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
    if claim.line:
        yield ""
        yield f"Notes, {claim.line}: {claim.words}"
    yield ""
    for case in claim.cases:
        yield f"- {_format(case)}"
    if claim.cases:
        yield ""


def _format(case: Case | Calculation) -> str:
    if isinstance(case, Calculation):
        return f"{describe_model(case.subject)}, {case.words}: {format_value(case.formula)}"
    _, _, parameters = name_of(case).partition(", ")
    steps = f"{case.length} step{'' if case.length == 1 else 's'}" if case.length else ""
    details = "; ".join(filter(None, [case.when, steps, parameters, bounds_of(case)]))
    return f"{statement(case, case.expected.value)}" + (f" ({details})" if details else "")


def state_counts_page() -> str:
    """Return the page of state counts; everything is checked for it."""
    lines = [
        "# State counts",
        "",
        "Made by `docs/generate.py`: every model of the library and every variant, with its default parameters and no",
        "faults, explored to the end with all of its promises. States that differ only in the names of interchangeable",
        "nodes count as one; so the same counts come out of every engine and on every machine. Seconds are those of",
        "one machine, and say only which are quick.",
        "",
        "| model | variant | parameters and bounds | states | transitions | depth | seconds |",
        "|---|---|---|--:|--:|--:|--:|",
    ]
    for name in PLACES:
        kind = model(name)
        for variant, varied in [("", kind), *kind.variants().items()]:
            row = state_count(varied)
            print(name, variant, row, file=sys.stderr, flush=True)
            lines.append(f"| {name} | {variant} | {row} |")
    return "\n".join([*lines, ""])


def state_count(kind: type[Model]) -> str:
    """Return what is told of one model: bounds, states, transitions, depth and seconds."""
    system = as_system(kind)
    parameters = ", ".join(str(getattr(system, "protocol", system)).split(", ")[1:])
    started = time.perf_counter()
    report = check(system, limits=Limits(max_states=MOST_STATES))
    seconds = time.perf_counter() - started
    statistics = report.statistics
    bounds = "; ".join(words for words in (parameters, getattr(system, "bounds", "")) if words)
    counts = f"{statistics.states:,} | {statistics.transitions:,} | {statistics.depth}"
    if not report.is_complete:
        least = MOST_STATES if report.stopped_by == "max_states" else A_LOT
        counts = f"more than {least:,} | |"
    return f"{bounds} | {counts} | {seconds:.1f}"


def frontiers_page() -> str:
    """Return the page of what each protocol survives; it is climbed for every one of them, and every wrong variant."""
    found: list[str] = []
    missed: list[str] = []
    for name, variant in wrong_variants():
        row = mistake_of(name, variant)
        print(name, variant, row, file=sys.stderr, flush=True)
        (found if row != MISSED else missed).append(f"| {name} | {variant} | {row} |")
    return "\n".join(
        [
            "# What the library's protocols survive",
            "",
            "Made by `docs/generate.py`: what the first checks of `everyway check MODEL` show of each protocol, and",
            "what they find wrong with the variants that have a mistake. [What a protocol survives](frontier.md)",
            f"says how to read it. A climb ends here after {CHECKS} checks or {STATES:,} states; that of a variant",
            f"after {MOST_CHECKS} or {MOST_STATES_IN_ALL:,}, unless its mistake is found before. More time shows more.",
            "",
            *(line for name in PLACES if issubclass(model(name), Protocol) for line in frontier_of(name)),
            "## Mistakes",
            "",
            f"{len(found)} of the {len(found) + len(missed)} variants that are called wrong are found so.",
            "",
            "| model | variant | promise | broken by | steps |",
            "|---|---|---|---|--:|",
            *found,
            *missed,
            "",
        ]
    )


def frontier_of(name: str) -> list[str]:
    """Return what is told of one protocol."""
    found = climb(model(name), workers=1, within=math.inf, on_progress=stop_after(CHECKS, STATES))
    print(name, f"{found.seconds:.1f} s", file=sys.stderr, flush=True)
    system = found.check.system
    alike: dict[str, list[str]] = {}
    for standing in found.standings:
        words = "; ".join(line.rstrip(".") for line, _ in describe_standing(found, standing))
        alike.setdefault(words, []).append(standing.property.name)
    setting = f"{system}; {system.timeouts.value} timeouts, {system.network_description}"
    lines = [f"- **{', '.join(names)}**: {words}" for words, names in alike.items()]
    return [f"## {name}", "", setting, "", *lines, ""]


def wrong_variants() -> list[tuple[str, str]]:
    """Return the model and the name of each variant that has a mistake."""
    return [
        (name, variant)
        for name in PLACES
        if issubclass(model(name), Protocol)
        for variant, kind in model(name).variants().items()
        if (kind.__doc__ or "").startswith("Wrong")
    ]


def mistake_of(name: str, variant: str) -> str:
    """Return which promise a wrong variant breaks, by what, and in how many steps, as cells."""
    stop = stop_after(MOST_CHECKS, MOST_STATES_IN_ALL, stop_at_first_bug=True)
    found = climb(model(name).variants()[variant], workers=1, within=math.inf, on_progress=stop)
    if not found.mistakes:
        return MISSED
    first = found.mistakes[0]
    return f"{first.verdict.property.name} | {first.combination} | {first.length}"


PICTURES = {
    "2pc-blocking": "check 2pc --crashes 1",
    "duel": "check duel",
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
    for name, command in PICTURES.items():
        _everyway(command, "--theme", "auto", "--diagram", str(folder / f"{name}.svg"))


def build_site() -> None:
    """Build the site in ``build/site``; raise ``CalledProcessError`` if a link of it leads nowhere."""
    for name, command in RUNS.items():
        _everyway(command, "--report", str(HERE / "runs" / f"{name}.html"))
    subprocess.run([sys.executable, "-m", "zensical", "build", "--strict"], cwd=HERE.parent, check=True)


def _everyway(command: str, *more: str) -> None:
    """Run a command where a page's code is saved: ``backend.py``, or ``tutorial_2.py`` with its first two blocks."""
    with tempfile.TemporaryDirectory() as folder:
        for page in HERE.glob("*.md"):
            blocks = re.findall(r"```python\n(.*?)```", page.read_text(encoding="utf-8"), re.S)
            if f"{page.stem}.py" in command or f"{page.stem}_" in command:
                for number in range(1, len(blocks) + 1):
                    Path(folder, f"{page.stem}_{number}.py").write_text(
                        "\n".join(blocks[:number]), encoding="utf-8"
                    )
                Path(folder, f"{page.stem}.py").write_text("\n".join(blocks), encoding="utf-8")
        words = [sys.executable, "-m", "everyway", *command.split(), *more]
        subprocess.run(words, check=False, stdout=subprocess.DEVNULL, cwd=folder)


PAGES = {"claims": claims_page, "state-counts": state_counts_page, "frontiers": frontiers_page}


if __name__ == "__main__":
    known = ["pictures", "site", "summaries", *PAGES]
    asked = sys.argv[1:] or ["pictures", "summaries", *PAGES]
    unknown = [name for name in asked if name not in known]
    if unknown:
        sys.exit(f"unknown page {', '.join(unknown)}. Known: {', '.join(known)}.")
    if "pictures" in asked:
        draw_pictures(HERE / "pictures")
    if "summaries" in asked:
        SUMMARIES.write_text(summaries(), encoding="utf-8")
    if "site" in asked:
        build_site()
    for name in PAGES.keys() & set(asked):
        (HERE / f"{name}.md").write_text(PAGES[name](), encoding="utf-8")
