"""``everyway prove`` for a protocol: runs the proof, and prints one of three answers for each promise."""

from __future__ import annotations

import re
import shlex
from collections.abc import Sequence
from functools import partial
from pathlib import Path
from typing import Literal

import typer

from everyway.cli.parameters import build
from everyway.cli.progress import spinner
from everyway.cli.summary import ASCII_MARKS, COLUMN, MARKS, STYLES, print_section
from everyway.cli.terminal import console, print_json, say
from everyway.explorer import Outcome
from everyway.language import FAULT_KINDS, Protocol, UsageError
from everyway.models.catalogue import PLACES
from everyway.proofs.api import PromiseProof, ProofOutcome, ProtocolProof, is_readable, prove_protocol
from everyway.proofs.protocols.prover import Settings
from everyway.proofs.protocols.saved import read_lemmas, write_lemmas
from everyway.proofs.reports.protocol_proof import advice, as_json, headline, reason, theorem, unlisted_reason
from everyway.reports.exit_codes import exit_code_of
from everyway.support.naming import enumerated
from everyway.support.output_files import write_file
from everyway.support.printable import printable

from .options import ProofOptions

_SHOWN_LEMMAS, _SHOWN_ROWS = 4, 40


def prove_model(kind: type, name: str, words: list[str], options: ProofOptions, known: Sequence[str]) -> int:
    """Prove a protocol, print the result, and return the exit code. ``words`` fix some of its parameters."""
    if not issubclass(kind, Protocol):
        raise UsageError(f"{name} has no nodes and messages, so it cannot be proved. Use `everyway check`.")
    if options.find_invariant:
        raise UsageError("--find-invariant is for theories. A protocol's lemmas are found without it.")
    if not 0 < options.effort < float("inf"):
        raise UsageError(f"--effort must be a number above 0, not {options.effort}.")
    if options.save_lemmas is not None and options.save_lemmas.exists():
        read_lemmas(options.save_lemmas)  # refuses to overwrite another kind of file
    for path in (one for one in (options.save_lemmas, options.diagram) if one and not one.parent.is_dir()):
        raise UsageError(f"{path} cannot be written: there is no folder {path.parent}.")
    given = [word[2:].partition("=")[0].replace("-", "_") for word in words if word.startswith("--")]
    fixed = [one.name for one in kind.parameters() if one.name in given]
    for fault in (one for one in given if one in FAULT_KINDS and one not in fixed):
        raise UsageError(f"a proof covers any number of faults, so it has no --{fault}. See --without.")
    protocol, queries = build(kind, words, (), known), list[tuple[str, str]]()
    with spinner("proving") as show:
        proof = prove_protocol(
            protocol,
            options.property,
            hints=options.hint,
            without=[one for listed in options.without for one in listed.split(",")],
            saved=read_lemmas(options.lemmas) if options.lemmas else None,
            settings=Settings(
                fixed, options.effort, 6 * options.timeout, show or (lambda _: None), queries.append
            ),
        )
    try:
        if options.json:
            print_json(as_json(proof), ascii_only=options.ascii)
        else:
            _print_proof(proof, options)
    finally:  # a closed pipe must not lose the lemmas
        _save(proof, queries, options)
    return exit_code_of(proof.outcome, is_interrupted=proof.is_interrupted)


def proof_suggestion(subject: object, words: Sequence[str]) -> list[str]:
    """Return a line with the command for a proof, if the prover can read the model."""
    command = ["everyway", "prove", *["--model" for one in words[:1] if one.lower() in PLACES], *words]
    return [f"for any size: `{shlex.join(command)}`"] if words and is_readable(subject) else []


def _save(proof: ProtocolProof, queries: list[tuple[str, str]], options: ProofOptions) -> None:
    notes, entries = [], {one.promise.name: one.attempt.entry for one in proof.promises if one.attempt.entry}
    if options.lemmas and any(one.attempt.entry and not one.attempt.is_repeated for one in proof.promises):
        notes.append(f"{options.lemmas} did not suffice, so lemmas were searched for. Save them again.")
    if options.save_lemmas is not None and entries:
        write_lemmas(options.save_lemmas, entries)
        notes.append(f"saved the lemmas; to repeat the proof, pass --lemmas {options.save_lemmas}")
    if (folder := options.save_queries) is not None:
        try:
            for k, (title, text) in enumerate(queries, 1):
                path = folder / f"{k:04}-{re.sub('[^A-Za-z0-9]+', '-', title)[:80]}.smt2"
                write_file(path, f"; {printable(title)}: unsat\n{text}\n(check-sat)\n")
        except OSError as error:
            raise UsageError(f"the queries cannot be saved in {folder}: {error.strerror}.") from None
    if options.diagram is not None:
        notes.append(_draw(proof, options.diagram, "dark" if options.theme == "dark" else "light"))
    for note in notes:
        typer.echo(printable(note), err=True)


def _draw(proof: ProtocolProof, path: Path, theme: Literal["light", "dark"]) -> str:
    """Draw the first violating run, or else the first step that was not excluded, and return a note."""
    from everyway.counterexamples.drawing.theme import THEMES
    from everyway.proofs.reports.protocol_step import save_step

    if found := next((one.violation for one in proof.promises if one.violation), None):
        found.draw(path, theme=theme)
    elif unproved := next((one for one in proof.promises if one.attempt.step), None):
        save_step(unproved.attempt, unproved.promise.name, path, THEMES[theme])
    else:
        return "no diagram was saved: there is no run or step to draw."
    return f"saved {path}"


def _print_proof(proof: ProtocolProof, options: ProofOptions) -> None:
    out, proved = console(), dict[tuple[tuple[str, str], ...], list[PromiseProof]]()
    line = partial(say, out, ascii_only=options.ascii)
    section = partial(print_section, out, ascii_only=options.ascii)
    line(proof.protocol.title(), "bold")
    out.print()
    width = min(max(len(one.promise.name) for one in proof.promises), out.width // 3) + 5
    for one in proof.promises:
        outcome = Outcome.HOLDS if one.outcome is ProofOutcome.PROVED else Outcome[one.outcome.name]
        mark = (ASCII_MARKS if options.ascii else MARKS)[outcome]
        line(headline(one), STYLES[outcome], lead=f" {mark} {one.promise.name}", column=width)
        if outcome is Outcome.HOLDS:
            proved.setdefault(tuple(theorem(proof.protocol, one).items()), []).append(one)
    for scope, results in proved.items():
        out.print()
        section("theorem", [f"No run breaks {enumerated([repr(x.promise.name) for x in results], 'or')}."])
        hints = enumerated(list(dict.fromkeys(name for one in results for name in one.hints)))
        for lead, words in (*scope, *[("hints", hints)] * bool(hints)):
            section(lead, [words])
        lemmas = list(dict.fromkeys(lemma for one in results for lemma in one.attempt.lemmas))
        shown = lemmas if options.verbose or len(lemmas) <= _SHOWN_LEMMAS + 1 else lemmas[:_SHOWN_LEMMAS]
        for k, lemma in enumerate(shown):
            line(lemma, lead=("" if k else "lemmas").ljust(COLUMN) + "-", lead_style="dim", column=COLUMN + 2)
        section("", [f"and {len(lemmas) - len(shown)} more; --verbose prints all"] * (shown != lemmas))
    for one in (one for one in proof.promises if one.outcome is not ProofOutcome.PROVED):
        out.print()
        out.rule(style="dim", characters="-" if options.ascii else "─")
        section("unproved", [one.promise.name, reason(one)] * (one.outcome is ProofOutcome.UNKNOWN))
        _print_evidence(one, options.ascii)
        section("try", advice(proof.protocol, one))
    if proof.unlisted or proof.skipped:
        out.print()
        section("unproved", [unlisted_reason(proof)] * bool(proof.unlisted))
        skipped = f"{enumerated(proof.skipped)}: only safety promises can be proved"
        section("skipped", [skipped] if proof.skipped else [])


def _print_evidence(result: PromiseProof, ascii_only: bool) -> None:
    """Print the counterexample, the line that could not be read, or the step that could not be excluded."""
    from rich.padding import Padding
    from rich.table import Table
    from rich.text import Text

    from everyway.counterexamples.terminal import to_terminal

    out, attempt = console(), result.attempt
    if (report := result.violation) is not None:
        explanation = report.explanation(report.verdicts[0], trace := report.trace(report.verdicts[0]))
        out.print(to_terminal(trace, ascii_only=ascii_only, explanation=explanation))
    elif attempt.source:
        say(out, attempt.source, "bold", column=COLUMN + 2, ascii_only=ascii_only)
    elif attempt.step:
        words = f"{attempt.action} breaks it from this state, which may be unreachable:"
        partly = ["Not every node of a large instance is shown."] * any(k > 3 for _, k in attempt.parameters)
        print_section(out, "step", [*partly, words if attempt.action else "It may be broken in this state:"])
        heads = ["", "before", "after" if attempt.action else ""]
        table = Table(*heads, box=None, header_style="dim", pad_edge=False)
        for k, (name, old, new) in enumerate(attempt.step):
            if k < _SHOWN_ROWS or old != new:
                table.add_row(Text(name), Text(old), Text(new * (old != new)), style="bold" * (old != new))
        out.print(Padding(table, (0, 0, 0, COLUMN), expand=False))
