"""The command ``everyway doctor``."""

import platform
from importlib import metadata

from everyway import __version__
from everyway.cli.command import command
from everyway.cli.program import LIVE_REQUIREMENTS, load
from everyway.cli.terminal import console, say
from everyway.counterexamples.drawing.converters import available


@command("doctor", examples=["everyway doctor"])
def doctor() -> None:
    """Show which programs and libraries were found for pictures, proofs and tests against real servers."""
    list_requirements = load(LIVE_REQUIREMENTS)
    terminal = console()
    say(terminal, f"everyway {__version__}, Python {platform.python_version()}, {platform.system()}", "bold")
    z3 = ("z3", True, f"{metadata.version('z3-solver')}, proves for any number of nodes")
    for name, is_found, detail in (*available(), z3, *list_requirements()):
        lead = f"{'found' if is_found else 'missing':<9}{name}"
        say(terminal, detail, lead=lead, lead_style="" if is_found else "yellow", column=25)
