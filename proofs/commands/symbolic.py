"""``everyway symbolic``: checks invariants with a SAT solver instead of enumerating states."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated

import typer

from everyway.api.views.captions import MARKS, short_subject
from everyway.cli.command import command
from everyway.cli.model_command import ModelCommand
from everyway.cli.options import FormatOptions, ModelOptions, PropertyOption, limit, option
from everyway.cli.preparation import subject_of
from everyway.cli.summary import STYLES, print_run
from everyway.cli.terminal import console, print_json, say
from everyway.counterexamples.replaying.replay import replayed
from everyway.explorer import Limits
from everyway.explorer.check import as_system, promised, refuse_declared_timing
from everyway.explorer.resolvers.misnamed_promises import refuse_misnamed_promises
from everyway.explorer.resolvers.promises import resolve_promises
from everyway.invariants.machinery.connection import connect, describe_connection
from everyway.invariants.machinery.property import PropertyKind, claim_of
from everyway.language import System, UsageError
from everyway.language.transition_system import model_of
from everyway.proofs.cli.findings import print_findings
from everyway.proofs.reports.symbolic_json import verdict_as_json
from everyway.proofs.symbolic import SymbolicVerdict, decide
from everyway.reports.exit_codes import exit_code_of
from everyway.support.naming import counted

if TYPE_CHECKING:
    from rich.console import Console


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
        "Exit codes: 0 all promises hold, 1 one is violated, 2 bad input, 3 undecided.",
    ],
)
def symbolic(
    *,
    context: typer.Context,
    model: ModelOptions,
    property: PropertyOption = [],  # noqa: B006
    timeouts: Annotated[
        str, option("When timeouts may fire: at any time (early), or never.", "early|never")
    ] = "",
    network: Annotated[
        str, option("Messages may be reordered (bag), or also delivered repeatedly (set).", "bag|set")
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
    subject = subject_of(context, model, Limits(max_seconds=max_seconds))
    system = as_system(subject, timeouts=timeouts or None, network=network or None)
    refuse_declared_timing(system, "symbolic checking")
    promises = promised(system)
    wanted = [prop for word in property for prop in resolve_promises(system, word)[0]]
    wanted = wanted or [prop for prop in promises if prop.kind in (PropertyKind.ALWAYS, PropertyKind.NEVER)]
    system = connect(system, wanted)
    if not wanted:
        refuse_misnamed_promises(model_of(system))
        raise UsageError(
            f"{system} has no invariant (always, never), the only kind that symbolic checking supports."
        )
    verdicts = [decide(system, prop, depth=depth, max_seconds=max_seconds, others=wanted) for prop in wanted]
    if output.json:
        print_json([verdict_as_json(one) for one in verdicts], ascii_only=output.ascii)
    else:
        out = console(ascii_only=output.ascii)
        say(out, short_subject(system), "bold")
        for line in (system.conditions, *describe_connection(system, wanted)):
            say(out, line, "dim")
        out.print()
        for verdict in verdicts:
            print_symbolic(verdict, out, verbose=verbose)
        print_findings(out, (finding for verdict in verdicts for finding in verdict.findings))
        _print_traces(system.replace(allows_resending=True), verdicts, out)  # as the encoding does
    return max((exit_code_of(verdict.outcome) for verdict in verdicts), key=(0, 3, 2, 1).index)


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
    return f"undecided: {covered}; {verdict.why}"


def print_symbolic(verdict: SymbolicVerdict, out: Console, *, verbose: bool = False) -> None:
    """Print a verdict and its statistics, and with ``verbose`` the lemmas of its proof."""
    style = STYLES[verdict.outcome]
    words = f"{claim_of(verdict.property)}: {describe_verdict(verdict)}"
    lead = f" {MARKS[verdict.outcome]}"
    say(out, words, style, lead=lead, lead_style=style, column=3)
    effort = (
        f"{counted(verdict.values, 'node state')}, {counted(verdict.messages, 'message')}, "
        f"{counted(verdict.questions, 'handler call')}, {counted(verdict.clauses, 'clause')}, {verdict.seconds:.2f} s"
    )
    say(out, effort, "dim", column=3)
    for lemma in verdict.lemmas if verbose else ():
        say(out, lemma, column=5)


def _print_traces(system: System, verdicts: list[SymbolicVerdict], out: Console) -> None:
    for verdict in verdicts:
        if verdict.path is not None:
            path = [(visit.action, visit.state) for visit in verdict.path]
            trace = replayed(system, verdict.property, path, is_violation=True, is_shortest=True)
            out.print()
            print_run(out, trace)
