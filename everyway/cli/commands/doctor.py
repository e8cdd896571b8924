"""The command ``everyway doctor``."""

from __future__ import annotations

import importlib
import platform
from collections.abc import Iterator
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
    for name, is_found, detail in (*_missing_kernels(), *available(), z3, *list_requirements()):
        lead = f"{'found' if is_found else 'missing':<9}{name}"
        say(terminal, detail, lead=lead, lead_style="" if is_found else "yellow", column=25)


def _missing_kernels() -> Iterator[tuple[str, bool, str]]:
    """Yield each engine whose C library is absent or outdated, with the remedy."""
    modules = {
        "tables": "tables.kernel",
        "diagrams": "decision_diagrams.mdd",
        "reduction": "reduction.kernel",
        "zones": "timed.compiled.kernel",
    }
    for engine, module in modules.items():
        try:
            importlib.import_module(f"everyway.explorer.engines.{module}")
        except ImportError as error:
            yield engine, False, str(error)
