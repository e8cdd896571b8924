"""The options of ``everyway prove``."""

from pathlib import Path
from typing import Annotated

import typer
from attrs import field, frozen

from everyway.cli.options import PROMISE_FLAGS, FormatOptions, ParamOption, ThemeOption

_LEMMAS = "Finding lemmas for a theory"
_PROTOCOLS = "Proving a protocol"


@frozen
class ProofOptions(FormatOptions):
    """Options that apply to every theorem proved by induction."""

    timeout: Annotated[
        float,
        typer.Option(help="Time limit for each z3 query, e.g. 90 or 5min; sixfold for a protocol."),
    ] = 10.0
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
    model: Annotated[
        str,
        typer.Option(
            help="Prove this protocol from its Python code: one of `everyway list`, or path/to/file.py:Class.",
            metavar="MODEL",
            show_default=False,
            rich_help_panel=_PROTOCOLS,
        ),
    ] = ""
    param: ParamOption = field(factory=list)
    property: Annotated[
        list[str],
        typer.Option(
            *PROMISE_FLAGS,
            help="Prove only this promise; may be repeated.",
            rich_help_panel=_PROTOCOLS,
        ),
    ] = field(factory=list)
    hint: Annotated[
        list[str],
        typer.Option(
            help="Use this @always of the model's file as a lemma; may be repeated.",
            metavar="NAME",
            rich_help_panel=_PROTOCOLS,
        ),
    ] = field(factory=list)
    without: Annotated[
        list[str],
        typer.Option(
            help="Assume these faults away, such as crashes; may be repeated.",
            metavar="FAULTS",
            rich_help_panel=_PROTOCOLS,
        ),
    ] = field(factory=list)
    strict: Annotated[
        bool,
        typer.Option(
            "--strict",
            help="Fail (exit code 1) if a proof has a notice, or leaves open whether some lines raise.",
            rich_help_panel=_PROTOCOLS,
        ),
    ] = False
    effort: Annotated[
        float, typer.Option(help="A factor on the limit on the search's work.", rich_help_panel=_PROTOCOLS)
    ] = 1.0
    memory: Annotated[
        str,
        typer.Option(
            help="Stop the search at this much memory, e.g. 2G. The default is 80% of what is available.",
            metavar="SIZE",
            show_default=False,
            rich_help_panel=_PROTOCOLS,
        ),
    ] = ""
    lemmas: Annotated[
        Path | None,
        typer.Option(
            help="Try the lemmas in this file before any search.",
            metavar="FILE",
            show_default=False,
            rich_help_panel=_PROTOCOLS,
        ),
    ] = None
    save_lemmas: Annotated[
        Path | None,
        typer.Option(
            help="Save the lemmas of each proof in this file.",
            metavar="FILE",
            show_default=False,
            rich_help_panel=_PROTOCOLS,
        ),
    ] = None
    save_queries: Annotated[
        Path | None,
        typer.Option(help="Save every query as SMT-LIB in this folder.", metavar="DIR", show_default=False),
    ] = None
    diagram: Annotated[
        list[Path],
        typer.Option(
            help="Save the violating run, or the step that was not excluded, as .svg or .png.",
            rich_help_panel="Output",
            show_default=False,
        ),
    ] = field(factory=list)
    theme: ThemeOption = "light"
    verbose: Annotated[
        bool,
        typer.Option(
            "--verbose",
            "-v",
            help="Print all lemmas; for a theory, also its formulas and every query.",
            rich_help_panel="Output",
        ),
    ] = False
