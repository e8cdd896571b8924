"""``everyway prove`` for a protocol: runs the proof, and prints one of three answers for each promise."""

from __future__ import annotations

import itertools
import re
import shlex
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

import typer

from everyway.api.prove import PromiseProof, ProofOutcome, ProtocolProof, is_readable, prove_protocol
from everyway.cli.parameters import build
from everyway.cli.summary import ASCII_MARKS, COLUMN, MARKS, STYLES, print_section
from everyway.cli.terminal import console, print_json, say
from everyway.explorer import Outcome
from everyway.explorer.check import find_property
from everyway.invariants import Property
from everyway.language import Protocol, UsageError
from everyway.models.catalogue import PLACES
from everyway.proofs.protocols.prover import Settings
from everyway.proofs.protocols.saved import read_lemmas, write_lemmas
from everyway.reports.protocol_proof import (
    advice,
    as_json,
    exit_code,
    headline,
    reason,
    theorem,
    unlisted_reason,
)
from everyway.support.naming import enumerated
from everyway.support.printable import printable

from .options import ProofOptions

if TYPE_CHECKING:
    from rich.console import Console

_OUTCOMES = {
    ProofOutcome.PROVED: Outcome.HOLDS,
    ProofOutcome.VIOLATED: Outcome.VIOLATED,
    ProofOutcome.UNKNOWN: Outcome.UNKNOWN,
}
_SHOWN_LEMMAS = 4


def prove_model(
    kind: type, name: str, words: Sequence[str], options: ProofOptions, known: Sequence[str]
) -> int:
    """Prove a protocol, print the result, and return the exit code. ``words`` fix some of its parameters."""
    if not issubclass(kind, Protocol):
        raise UsageError(
            f"{name} is not a Protocol with nodes and messages, so it cannot be proved. Use `everyway check`."
        )
    if options.find_invariant:
        raise UsageError("--find-invariant is for theories. A protocol's lemmas are found without it.")
    if not 0 < options.effort < float("inf"):
        raise UsageError(f"--effort must be a number above 0, not {options.effort}.")
    protocol = build(kind, words, (), known)
    if options.save_lemmas is not None and options.save_lemmas.exists():
        read_lemmas(options.save_lemmas)  # refuses to overwrite another kind of file
    for path in (one for one in (options.save_lemmas, options.diagram) if one and not one.parent.is_dir()):
        raise UsageError(f"{path} cannot be written: there is no folder {path.parent}.")
    modules = [sys.modules[base.__module__] for base in kind.__mro__ if base.__module__ in sys.modules]
    declared = [*protocol.promises(), *(one for module in modules for one in vars(module).values())]
    named = list({one.name: one for one in reversed(declared) if isinstance(one, Property)}.values())[::-1]
    given = [word[2:].partition("=")[0].replace("-", "_") for word in words if word.startswith("--")]
    fixed = [one.name for one in kind.parameters() if one.name in given]

    def resolve(word: str) -> Property | str:
        found = find_property(word, named)
        return found.name if found.name in [one.name for one in protocol.promises()] else found

    try:
        hints = [resolve(one) for one in options.hint]
    except UsageError:
        known_hints = ", ".join(one.name for one in named)
        raise UsageError(f"--hint takes the name of an @always in the model's file: {known_hints}.") from None
    with _progress() as show:
        proof = prove_protocol(
            protocol,
            [resolve(one) for one in options.property],
            hints=hints,
            without=[one for listed in options.without for one in listed.split(",")],
            saved=read_lemmas(options.lemmas) if options.lemmas else None,
            settings=Settings(
                fixed,
                options.effort,
                6 * options.timeout,
                on_progress=show,
                on_query=_saver(options.save_queries),
            ),
        )
    try:
        if options.json:
            print_json(as_json(proof), ascii_only=options.ascii)
        else:
            _print_proof(console(), proof, options)
    finally:  # a closed pipe must not lose the lemmas
        _save(proof, options)
    return exit_code(proof)


def proof_suggestion(subject: object, words: Sequence[str]) -> list[str]:
    """Return a line with the command for a proof, if the prover can read the model."""
    if words and is_readable(subject):
        command = shlex.join(["everyway", "prove", *["--model"] * (words[0].lower() in PLACES), *words])
        return [f"for any size: `{command}`"]
    return []


@contextmanager
def _progress() -> Iterator[Callable[[str], None]]:
    if not sys.stderr.isatty():
        yield lambda _: None
        return
    from rich.console import Console
    from rich.text import Text

    with Console(stderr=True).status("proving") as status:
        yield lambda words: status.update(Text(printable(words), no_wrap=True, overflow="ellipsis"))


def _saver(folder: Path | None) -> Callable[[str, str], None]:
    """Return a function that saves a query as SMT-LIB."""
    numbers = itertools.count(1)

    def save(title: str, text: str) -> None:
        if folder is not None:
            name = f"{next(numbers):04}-{re.sub('[^A-Za-z0-9]+', '-', title)[:80]}.smt2"
            try:
                folder.mkdir(parents=True, exist_ok=True)
                (folder / name).write_text(
                    f"; {printable(title)}: unsat\n{text}\n(check-sat)\n", encoding="utf-8"
                )
            except OSError as error:
                raise UsageError(f"the queries cannot be saved in {folder}: {error.strerror}.") from None

    return save


def _save(proof: ProtocolProof, options: ProofOptions) -> None:
    entries = {
        one.promise.name: one.attempt.entry for one in proof.promises if one.attempt and one.attempt.entry
    }
    if options.save_lemmas is not None and entries:
        write_lemmas(options.save_lemmas, entries)
        typer.echo(
            printable(f"saved the lemmas; to repeat the proof, pass --lemmas {options.save_lemmas}"), err=True
        )
    if options.diagram is not None:
        found = next((one.violation for one in proof.promises if one.violation), None)
        if found is not None:
            found.draw(options.diagram, theme="dark" if options.theme == "dark" else "light")
        typer.echo(
            printable(f"saved {options.diagram}" if found else "there is no counterexample to draw."),
            err=True,
        )


def _print_proof(out: Console, proof: ProtocolProof, options: ProofOptions) -> None:
    def section(lead: str, *lines: str) -> None:
        print_section(out, lead, lines, ascii_only=options.ascii)

    say(out, proof.protocol.title(), "bold", ascii_only=options.ascii)
    out.print()
    width = min(max(len(one.promise.name) for one in proof.promises), out.width // 3) + 5
    for one in proof.promises:
        outcome = _OUTCOMES[one.outcome]
        lead = f" {(ASCII_MARKS if options.ascii else MARKS)[outcome]} {one.promise.name}"
        say(out, headline(one), STYLES[outcome], lead=lead, column=width, ascii_only=options.ascii)
    proved: dict[tuple[tuple[str, str], ...], list[PromiseProof]] = {}
    for one in (one for one in proof.promises if one.outcome is ProofOutcome.PROVED):
        proved.setdefault(tuple(theorem(proof.protocol, one).items()), []).append(one)
    for scope, results in proved.items():
        out.print()
        section("theorem", f"No run breaks {enumerated([repr(one.promise.name) for one in results], 'or')}.")
        for lead, words in scope:
            section(lead, words)
        hints = list(dict.fromkeys(name for one in results for name in one.hints))
        section("hints", *[enumerated(hints)] * bool(hints))
        lemmas = list(dict.fromkeys(lemma for one in results if one.attempt for lemma in one.attempt.lemmas))
        shown = lemmas if options.verbose or len(lemmas) <= _SHOWN_LEMMAS + 1 else lemmas[:_SHOWN_LEMMAS]
        for k, lemma in enumerate(shown):
            say(
                out,
                lemma,
                lead=("" if k else "lemmas").ljust(COLUMN) + "-",
                lead_style="dim",
                column=COLUMN + 2,
                ascii_only=options.ascii,
            )
        section("", *[f"and {len(lemmas) - len(shown)} more; --verbose prints all"] * (shown != lemmas))
    for one in (one for one in proof.promises if one.outcome is not ProofOutcome.PROVED):
        out.print()
        out.rule(style="dim", characters="-" if options.ascii else "─")
        if one.outcome is ProofOutcome.UNKNOWN:
            section("unproved", one.promise.name, reason(one))
        _print_evidence(out, one, options.ascii)
        section("try", *advice(proof.protocol, one))
    if proof.unlisted:
        out.print()
        section("unproved", unlisted_reason(proof))
    if proof.skipped:
        out.print()
        section("skipped", f"{enumerated(proof.skipped)}: only safety promises can be proved")


def _print_evidence(out: Console, result: PromiseProof, ascii_only: bool) -> None:
    """Print the counterexample, the line that could not be read, or the step that could not be excluded."""
    from rich.padding import Padding
    from rich.table import Table
    from rich.text import Text

    from everyway.counterexamples.terminal import to_terminal

    if (report := result.violation) is not None:
        trace = report.trace(report.verdicts[0])
        out.print(
            to_terminal(
                trace, ascii_only=ascii_only, explanation=report.explanation(report.verdicts[0], trace)
            )
        )
    elif result.attempt and result.attempt.source:
        say(out, result.attempt.source, "bold", column=COLUMN + 2, ascii_only=ascii_only)
    elif result.attempt and result.attempt.step:
        action = result.attempt.action
        words = (
            f"{action} breaks it from this state, which may be unreachable:"
            if action
            else "It may be broken at this start:"
        )
        print_section(out, "step", [words], ascii_only=ascii_only)
        table = Table("", "before", "after" if action else "", box=None, header_style="dim", pad_edge=False)
        for name, before, after in result.attempt.step:
            table.add_row(
                Text(name),
                Text(before),
                Text("" if after == before else after),
                style="" if after == before else "bold",
            )
        out.print(Padding(table, (0, 0, 0, COLUMN), expand=False))
