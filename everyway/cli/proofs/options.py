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
    """Options that apply to every theorem proved by induction."""

    timeout: Annotated[float, typer.Option(help="Time limit for each z3 query, e.g. 90 or 5min.")] = 10.0
    bridge: Annotated[
        bool,
        typer.Option(
            "--bridge/--no-bridge",
            help="After a proof, check that the protocol's models match the theory in every step.",
        ),
    ] = True
    find_invariant: Annotated[
        bool,
        typer.Option(
            "--find-invariant",
            help="Infer lemmas: the strongest inductive invariant made of short clauses.",
            rich_help_panel=_LEMMAS,
        ),
    ] = False
    literals: Annotated[
        int | None,
        typer.Option(
            help="Maximum literals in a clause (default 3). With 0, only the theory's lemmas are tried.",
            metavar="N",
            show_default=False,
            rich_help_panel=_LEMMAS,
        ),
    ] = None
    with_lemmas: Annotated[
        bool,
        typer.Option(
            "--with-lemmas", help="Add the theory's own lemmas to the candidates.", rich_help_panel=_LEMMAS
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
