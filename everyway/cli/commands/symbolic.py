"""``everyway symbolic``: checks invariants with a SAT solver instead of enumerating states."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Any

import typer

from everyway.cli.command import command
from everyway.cli.options import FormatOptions, ModelOptions, PropertyOption, limit
from everyway.cli.preparation import ModelCommand, subject_of
from everyway.cli.terminal import console, print_json, say, supports_unicode
from everyway.counterexamples.replay import replayed
from everyway.counterexamples.terminal import to_terminal
from everyway.explorer.check import as_system, find_property, promised
from everyway.invariants.property import PropertyKind
from everyway.language import UsageError
from everyway.proofs.symbolic import decide
from everyway.support.naming import counted

if TYPE_CHECKING:
    from rich.console import Console

    from everyway.language import System
    from everyway.proofs.symbolic import SymbolicVerdict

_CODES = {"holds": 0, "violated": 1, "unknown": 3}
_MARKS = {"holds": ("✓", "+", "green"), "violated": ("✗", "x", "bold red"), "unknown": ("?", "?", "yellow")}


@command(
    "symbolic",
    cls=ModelCommand,
    more_words=True,
    examples=[
        "everyway symbolic gray-lamport --managers 4 --property consistency",
        "everyway symbolic path/to/ring.py:Ring --stations 16",
    ],
    notes=[
        "Checks invariants (always, never) only. The protocol must have no faults or observers, its timeouts must "
        "be early or never, and its network must be bag or set.",
        "Exit codes: 0 all promises hold, 1 one is violated, 2 bad input, 3 unknown.",
    ],
)
def symbolic(
    *,
    context: typer.Context,
    model: ModelOptions,
    property: PropertyOption = [],  # noqa: B006
    timeouts: Annotated[
        str,
        typer.Option(
            help="When timeouts may fire: at any time (early), or never.",
            metavar="early|never",
            show_default=False,
        ),
    ] = "",
    network: Annotated[
        str,
        typer.Option(
            help="Messages may be reordered (bag), or also delivered repeatedly (set).",
            metavar="bag|set",
            show_default=False,
        ),
    ] = "",
    depth: Annotated[int, limit("Longest run to search, in steps (default 20).")] = 20,
    max_seconds: Annotated[float | None, limit("Time limit for each promise.")] = None,
    verbose: Annotated[
        bool, typer.Option("--verbose", "-v", help="Print the lemmas that a proof uses.")
    ] = False,
    output: FormatOptions,
) -> int:
    """Check promises with a solver instead of visiting states: find a shortest violation, or a proof by induction.

    This helps with many loosely coupled nodes that each have few states. Otherwise `everyway check` is faster.
    """
    system = as_system(subject_of(context, model), timeouts=timeouts or None, network=network or None)
    promises = promised(system)
    wanted = [find_property(name, promises) for name in property]
    wanted = wanted or [prop for prop in promises if prop.kind in (PropertyKind.ALWAYS, PropertyKind.NEVER)]
    if not wanted:
        raise UsageError(
            f"{system} has no invariant (always, never), the only kind that symbolic checking supports."
        )
    verdicts = [decide(system, prop, depth=depth, max_seconds=max_seconds) for prop in wanted]
    if output.json:
        print_json([verdict_as_json(one) for one in verdicts], ascii_only=output.ascii)
    else:
        out = console()
        ascii_only = output.ascii or not supports_unicode(out)
        say(out, str(system), "bold", ascii_only=ascii_only)
        say(out, system.conditions, "dim", ascii_only=ascii_only)
        out.print()
        for verdict in verdicts:
            print_symbolic(verdict, out, ascii_only=ascii_only, verbose=verbose)
        _print_traces(system, verdicts, out, ascii_only)
    return max((_CODES[verdict.outcome.value] for verdict in verdicts), key=(0, 3, 2, 1).index)


def describe_verdict(verdict: SymbolicVerdict) -> str:
    """Return a verdict and its scope as text."""
    match verdict.outcome.value:
        case "violated":
            reason = (
                f": {verdict.broken.reason}" if verdict.broken is not None and verdict.broken.reason else ""
            )
            return f"violated in {counted(verdict.length or 0, 'step')} (the shortest run){reason}"
        case "holds":
            back = f" over {counted(verdict.k, 'step')}" if verdict.k else ""
            lemmas = counted(len(verdict.lemmas), "lemma") if verdict.lemmas else "no lemmas"
            return f"holds in every reachable state: proved by induction{back}, with {lemmas}"
    covered = (
        f"no run of at most {counted(verdict.depth, 'step')} violates it"
        if verdict.depth >= 0
        else "nothing is known"
    )
    return f"unknown: {covered}; {verdict.why}"


def print_symbolic(
    verdict: SymbolicVerdict, out: Console, *, ascii_only: bool = False, verbose: bool = False
) -> None:
    """Print a verdict and its statistics, and with ``verbose`` the lemmas of its proof."""
    mark, plain, style = _MARKS[verdict.outcome.value]
    words = f"{verdict.property.name}: {describe_verdict(verdict)}"
    lead = f" {plain if ascii_only else mark}"
    say(out, words, style, lead=lead, lead_style=style, column=3, ascii_only=ascii_only)
    effort = (
        f"{counted(verdict.values, 'node state')}, {counted(verdict.messages, 'message')}, "
        f"{counted(verdict.questions, 'handler call')}, {counted(verdict.clauses, 'clause')}, {verdict.seconds:.2f} s"
    )
    say(out, effort, "dim", column=3, ascii_only=ascii_only)
    for lemma in verdict.lemmas if verbose else ():
        say(out, lemma, column=5, ascii_only=ascii_only)


def _print_traces(system: System, verdicts: list[SymbolicVerdict], out: Console, ascii_only: bool) -> None:
    for verdict in verdicts:
        if verdict.path is not None:
            path = [(visit.action, visit.state) for visit in verdict.path]
            trace = replayed(system, verdict.property, path, is_violation=True, is_shortest=True)
            out.print()
            out.print(to_terminal(trace, ascii_only=ascii_only))


def verdict_as_json(verdict: SymbolicVerdict) -> dict[str, Any]:
    """Return a verdict as JSON values."""
    return {
        "property": verdict.property.name,
        "outcome": verdict.outcome.value,
        "exit_code": _CODES[verdict.outcome.value],
        "depth": verdict.depth,
        "length": verdict.length,
        "steps": None if verdict.path is None else [str(visit.action) for visit in verdict.path[1:]],
        "k": verdict.k,
        "lemmas": list(verdict.lemmas),
        "why": verdict.why or None,
        "values": verdict.values,
        "messages": verdict.messages,
        "clauses": verdict.clauses,
        "questions": verdict.questions,
        "seconds": round(verdict.seconds, 3),
    }
