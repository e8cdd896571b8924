"""The options of ``everyway prove``."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer
from attrs import frozen

from everyway.cli.options import FormatOptions, ThemeOption

_LEMMAS = "Finding lemmas"


@frozen
class ProofOptions(FormatOptions):
    """How to prove, whatever the theorem."""

    timeout: Annotated[float, typer.Option(help="How long z3 may take for one query, e.g. 90 or 5min.")] = (
        10.0
    )
    bridge: Annotated[
        bool,
        typer.Option(
            "--bridge/--no-bridge",
            help="Also compare the explored models of the protocol with the theory, step by step.",
        ),
    ] = True
    find_invariant: Annotated[
        bool,
        typer.Option(
            "--find-invariant",
            help="Find lemmas: the strongest invariant among all clauses of a size.",
            rich_help_panel=_LEMMAS,
        ),
    ] = False
    literals: Annotated[
        int | None,
        typer.Option(
            help="How many literals a clause has at most (default 3); with 0 there are no clauses.",
            metavar="N",
            show_default=False,
            rich_help_panel=_LEMMAS,
        ),
    ] = None
    with_lemmas: Annotated[
        bool,
        typer.Option(
            "--with-lemmas", help="The theory's own lemmas are candidates, too.", rich_help_panel=_LEMMAS
        ),
    ] = False
    save_queries: Annotated[
        Path | None,
        typer.Option(help="Save every query as SMT-LIB in this folder.", metavar="DIR", show_default=False),
    ] = None
    diagram: Annotated[
        Path | None,
        typer.Option(
            help="Save the counterexample to induction as .svg or .png.",
            rich_help_panel="Output",
            show_default=False,
        ),
    ] = None
    theme: ThemeOption = "light"
    verbose: Annotated[
        bool,
        typer.Option(
            "--verbose", "-v", help="Print the theory as formulas, and every query.", rich_help_panel="Output"
        ),
    ] = False
