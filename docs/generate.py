"""Generates the parts of the documentation that derive from the code.

Run ``python docs/generate.py TARGET...``; without a target it makes all but ``site``.

- ``pictures``: the diagrams in ``docs/pictures``.
- ``summaries``: ``models/summaries.txt``.
- ``api``, ``options``, ``claims``, ``library``: these pages of ``docs/reference``.
- ``state-counts``: ``state-counts.csv``. It takes many minutes; with ``--model NAME`` it searches only that model.
- ``site``: the documentation as a web site, in ``build/site``.
"""

import argparse
import re
import subprocess
import sys
import tempfile
import textwrap
from contextlib import chdir
from pathlib import Path

from typer.testing import CliRunner

from everyway.claims import CLAIMS, SYSTEMS, Claim
from everyway.claims.claim import Ruling
from everyway.cli.program import app
from everyway.docs import state_counts
from everyway.docs.library_page import library_page
from everyway.docs.listings import stages
from everyway.docs.options_page import options_page
from everyway.reports.wording import summaries
from everyway.support.catalogue import PLACES, SUMMARIES

HERE = Path(__file__).resolve().parent


def claims_page() -> str:
    """Return the text of ``claims.md``."""
    blocks = [
        "# Commonly taught claims",
        "```console\neveryway claims 3pc.delayed-abort --diagram run.svg\n```",
        "This checks one claim, prints the reason for its ruling and the bounds of each check, and draws its first\n"
        "run. `everyway claims paxos` checks the claims about one system, and `--report claims.html` draws all runs.\n"
        "This page is generated. It lists the claims that are false, and those that are true only under an\n"
        'assumption that they omit ("it depends"). `everyway claims --quick` also shows the other claims.',
    ]
    disputed = [claim for claim in CLAIMS if claim.ruling in (Ruling.FALSE, Ruling.CONDITIONAL)]
    for system in dict.fromkeys(claim.system for claim in disputed):
        items = [_claim_item(claim) for claim in disputed if claim.system == system]
        blocks += [f"## {SYSTEMS[system]}", "\n".join(items)]
    blocks.append("`everyway/claims/references.py` has the titles of the papers that the command cites.")
    return "\n\n".join(blocks) + "\n"


def _claim_item(claim: Claim) -> str:
    text = f"- `{claim.id}`: {claim.sentence} **{claim.ruling.value.capitalize()}.** {claim.why}"
    return textwrap.fill(text, 120, subsequent_indent="  ", break_on_hyphens=False)


def _pictures_of_lessons() -> dict[str, str]:
    """Return the command of each picture in the lessons, where a block of commands precedes their pictures."""
    page = (HERE / "learn/classics.md").read_text(encoding="utf-8")
    pictures: dict[str, str] = {}
    for block, images in re.findall(r"```console\n([^`]*)```\n\n((?:!\[.*\n)+)", page):
        names = re.findall(r"/([\w-]+)\.svg", images)
        commands = re.findall(r"everyway (.*?)(?: --diagram \S+)?\n", block)
        pictures.update(zip(names, commands, strict=True))
    return pictures


PICTURES = {
    "transfer": "check README.py --duplicates 1",
    "tickets": "check tutorial_2.py --premature 1",
    "tickets-again": "check tutorial_3.py --premature 1",
    "2pc-commit-phase": "check 2pc --crashes 1 -p a-commit-reaches-somebody",
    **_pictures_of_lessons(),
    "3pc-late-no": (
        "check 3pc --variant textbook --crashes 0 -p agreement --delay 1..10ms --timeout-of participant=29ms"
    ),
    "lease-pause": "check lease-lock --variant timed-no-fencing --pauses 1 -p no-stale-write",
    "proof-adopt-any": "prove paxos --variant adopt-any",
    "cron": "check examples/cron/cron.py --crashes 0",
    "late-close": "check disks.py:Sessions --crashes 0",
    "cache": "check backend.py:Cache --max-states 1000",
}
"""The pictures of the documentation, each with the command that draws it."""
GRAPHS = {
    "2pc-states": "check 2pc --participants 1 --crashes 1:C",
    "3pc-states": PICTURES["3pc-partition"],
}
"""The state graphs, likewise."""
_SAVED_AS = {"README": "test_transfer.py", "tutorial": "tickets.py"}
"""The names under which these pages tell the reader to save their code. Pictures show them."""


def draw_pictures(folder: Path) -> None:
    """Save all pictures of the documentation in a folder."""
    from everyway.docs.route_picture import route_svg

    for name, command in PICTURES.items():
        _draw(folder / f"{name}.svg", command, "--theme", "auto", "--diagram")
    for name, command in GRAPHS.items():
        _draw(folder / f"{name}.svg", command, "--theme", "auto", "--graph")
    (folder / "route.svg").write_text(route_svg(), encoding="utf-8")


def build_site() -> None:
    """Build the site in ``build/site``; raise ``CalledProcessError`` if it has a broken link."""
    subprocess.run([sys.executable, "-m", "zensical", "build", "--strict"], cwd=HERE.parent, check=True)


def _draw(picture: Path, command: str, *options: str) -> None:
    """Save the picture that a command writes to the file after its last option; exit if it writes none.

    The command runs in a temporary folder that holds the Python code of the page that it names:
    ``backend.py`` has all code blocks of ``backend.md``, and ``tutorial_2.py`` the first two of ``tutorial.md``.
    A file in ``examples/`` is read from the repository.
    """
    with tempfile.TemporaryDirectory() as folder:
        if file := re.search(r"(?<= )([A-Za-z]+)(?:_(\d+))?\.py", command):
            name, count = file.groups()
            page = HERE.parent / "README.md" if name == "README" else next(HERE.rglob(f"{name}.md"))
            versions = stages(page.read_text(encoding="utf-8"))
            code = versions[int(count) - 1] if count else versions[-1]
            saved = _SAVED_AS.get(name, file[0])
            Path(folder, saved).write_text(code, encoding="utf-8")
            command = command.replace(file[0], saved)
        drawn = Path(folder, picture.name)
        words = [
            str(HERE.parent / word) if word.startswith("examples/") else word for word in command.split()
        ]
        words += [*options, str(drawn)]
        with chdir(folder):
            # An installed dot would lay out graphs differently from the pinned WebAssembly build.
            result = CliRunner().invoke(app, words, env={"PATH": folder}, catch_exceptions=False)
        if not drawn.exists():
            sys.exit(f"`everyway {command}` did not draw {picture.name}.\n{result.stderr}")
        picture.write_bytes(drawn.read_bytes())


PAGES = ("api", "options", "claims", "library", "state-counts")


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
    if "library" in asked:
        (HERE / "reference/library.md").write_text(library_page(), encoding="utf-8")
    if "state-counts" in asked:
        state_counts.FILE.write_text(state_counts.state_counts(searched), encoding="utf-8")
