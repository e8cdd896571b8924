"""Prints the findings of admission, as a check prints its own."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

from everyway.cli.summary import print_section
from everyway.explorer.mistakes.vacuity import Finding, assumptions, notices

if TYPE_CHECKING:
    from rich.console import Console


def print_findings(out: Console, findings: Iterable[Finding]) -> None:
    """Print each assumption and notice once, after an empty line."""
    distinct = list(dict.fromkeys(findings))
    if distinct:
        out.print()
    print_section(out, "assumes", [finding.text for finding in assumptions(distinct)], "yellow")
    print_section(out, "notice", [finding.text for finding in notices(distinct)], "yellow")
