"""``everyway prove`` for a protocol: runs the proof, and prints one of three answers for each promise."""

import re
from collections.abc import Sequence
from functools import partial
from pathlib import Path
from typing import Literal

import typer
lazy from rich.padding import Padding
lazy from rich.table import Table
lazy from rich.text import Text

from everyway.api.views.captions import MARKS
from everyway.cli.parameters import build, parse_pair
from everyway.cli.preparation import memory_of
from everyway.cli.progress import spinner
from everyway.cli.summary import COLUMN, STYLES, print_section
from everyway.cli.terminal import console, print_json, say
from everyway.explorer import Outcome
from everyway.explorer.conclusion.rules import fails_strict
from everyway.invariants.machinery.connection import describe_connection
from everyway.invariants.machinery.property import claim_of
from everyway.language import FAULT_KINDS, Protocol, System, UsageError
from everyway.language.model import title_of
from everyway.proofs.api import PromiseProof, ProofOutcome, ProtocolProof, is_readable, prove_protocol
from everyway.proofs.protocols.attempt import Attempt
from everyway.proofs.protocols.prover import TIMEOUT_FACTOR, Settings
from everyway.proofs.protocols.saved import read_lemmas, write_lemmas
from everyway.proofs.reports.protocol_proof import (
    advice,
    as_json,
    exit_code,
    headline,
    reason,
    theorem,
    unlisted_reason,
)
from everyway.support.catalogue import library_name
from everyway.support.naming import counted, enumerated
from everyway.support.output_files import write_file
from everyway.support.printable import printable
from everyway.support.shell import command_line
lazy from everyway.counterexamples.drawing.theme import THEMES
lazy from everyway.counterexamples.terminal import TerminalDiagram
lazy from everyway.proofs.reports.protocol_step import save_step

from .findings import print_findings
from .options import ProofOptions

_SHOWN_LEMMAS, _SHOWN_ROWS = 4, 40
_CONDITIONAL_MARK = "~"
Queries = list[tuple[str, str]]


def prove_model(kind: type, name: str, words: list[str], options: ProofOptions, known: Sequence[str]) -> int:
    """Prove a protocol, print the result, and return the exit code. ``words`` fix some of its parameters."""
    if not issubclass(kind, Protocol):
        raise UsageError(f"{name} has no nodes and messages, so it cannot be proved. Use `everyway check`.")
    _validate(options)
    fixed = _fixed_parameters(kind, words, options.param)
    protocol = build(kind, words, options.param, known)
    queries: Queries = []
    with spinner("proving") as show:
        settings = Settings(
            fixed=fixed,
            effort=options.effort,
            timeout=TIMEOUT_FACTOR * options.timeout,
            on_progress=show or (lambda _: None),
            on_query=queries.append,
            max_memory=memory_of(options.memory),
        )
        proof = prove_protocol(
            protocol,
            options.property,
            hints=options.hint,
            without=[fault for listed in options.without for fault in listed.split(",")],
            saved=read_lemmas(options.lemmas) if options.lemmas else None,
            settings=settings,
        )
    if options.json:
        print_json(as_json(proof, is_strict=options.strict), ascii_only=options.ascii)
    else:
        _Printer(proof, options).print_all()
    _save(proof, queries, options)
    return exit_code(proof, is_strict=options.strict)


def _validate(options: ProofOptions) -> None:
    if options.find_invariant:
        raise UsageError("--find-invariant is for theories. A protocol's lemmas are found without it.")
    if not 0 < options.effort < float("inf"):
        raise UsageError(f"--effort must be a number above 0, not {options.effort}.")
    if options.save_lemmas is not None and options.save_lemmas.exists():
        read_lemmas(options.save_lemmas)  # refuses to overwrite another kind of file
    for path in (options.save_lemmas, *options.diagram):
        if path is not None and not path.parent.is_dir():
            raise UsageError(f"{path} cannot be written: there is no folder {path.parent}.")


def _fixed_parameters(kind: type[Protocol], words: list[str], pairs: list[str]) -> list[str]:
    """Return the parameters that are given as options or with ``--param``."""
    given = [word[2:].partition("=")[0].replace("-", "_") for word in words if word.startswith("--")]
    named = [*given, *(parse_pair(pair)[0] for pair in pairs)]
    fixed = [parameter.name for parameter in kind.parameters() if parameter.name in named]
    for name in given:
        if name in FAULT_KINDS and name not in fixed:
            raise UsageError(f"a proof covers any number of faults, so it has no --{name}. See --without.")
    return fixed


def proof_suggestion(subject: object, words: Sequence[str]) -> list[str]:
    """Return a line with the command for a proof, if the prover can read the model."""
    if not words or not is_readable(subject):
        return []
    option = ["--model"] if library_name(words[0]) else []
    return [f"for any size: `{command_line(['everyway', 'prove', *option, *words])}`"]


def _save(proof: ProtocolProof, queries: Queries, options: ProofOptions) -> None:
    proved = [result for result in proof.promises if result.attempt.entry]
    notes = []
    if options.lemmas and any(not result.attempt.is_repeated for result in proved):
        notes.append(f"{options.lemmas} did not suffice, so lemmas were searched for. Save them again.")
    if options.save_lemmas is not None and proved:
        write_lemmas(options.save_lemmas, {result.promise.name: result.attempt.entry for result in proved})
        notes.append(f"saved the lemmas; to repeat the proof, pass --lemmas {options.save_lemmas}")
    if options.save_queries is not None:
        _save_queries(queries, options.save_queries)
    for path in options.diagram:
        notes.append(_draw(proof, path, "dark" if options.theme == "dark" else "light"))
    for note in notes:
        typer.echo(printable(note), err=True)


def _save_queries(queries: Queries, folder: Path) -> None:
    try:
        for number, (title, text) in enumerate(queries, 1):
            path = folder / f"{number:04}-{re.sub('[^A-Za-z0-9]+', '-', title)[:80]}.smt2"
            write_file(path, f"; {printable(title)}: unsat\n{text}\n(check-sat)\n")
    except OSError as error:
        raise UsageError(f"the queries cannot be saved in {folder}: {error.strerror}.") from None


def _draw(proof: ProtocolProof, path: Path, theme: Literal["light", "dark"]) -> str:
    """Draw the first violating run, or else the first step that was not excluded, and return a note."""
    if violations := [result.violation for result in proof.promises if result.violation is not None]:
        violations[0].draw(path, theme=theme)
    elif unproved := [result for result in proof.promises if result.attempt.step]:
        save_step(unproved[0].attempt, claim_of(unproved[0].promise), path, THEMES[theme])
    else:
        return "no diagram was saved: there is no run or step to draw."
    return f"saved {path}"


class _Printer:
    """Prints a line for each promise, then the theorems, and then the evidence on the other promises."""

    def __init__(self, proof: ProtocolProof, options: ProofOptions) -> None:
        self._proof, self._options = proof, options
        self._out = console(ascii_only=options.ascii)
        self._line = partial(say, self._out)
        self._section = partial(print_section, self._out)

    def print_all(self) -> None:
        proof = self._proof
        self._print_headlines()
        by_scope: dict[tuple[tuple[str, str], ...], list[PromiseProof]] = {}
        for result in proof.promises:
            if result.outcome is ProofOutcome.PROVED:
                by_scope.setdefault(tuple(theorem(proof.protocol, result).items()), []).append(result)
        for scope, results in by_scope.items():
            self._print_theorem(dict(scope), results)
        for result in proof.promises:
            if result.outcome is not ProofOutcome.PROVED:
                self._print_failure(result)
        if proof.unlisted or proof.skipped:
            self._out.print()
        if proof.unlisted:
            self._section("unproved", [unlisted_reason(proof)])
        if proof.skipped:
            self._section("skipped", [f"{enumerated(proof.skipped)}: only safety promises can be proved"])
        print_findings(self._out, (finding for result in proof.promises for finding in result.findings))
        if self._options.strict and fails_strict(proof.notices, is_interrupted=proof.is_interrupted):
            self._section("strict", [f"--strict fails because of {counted(len(proof.notices), 'notice')}"])
        if self._options.strict and proof.is_conditional:
            self._section("strict", ["--strict fails, because a proof leaves open whether some lines raise"])

    def _print_headlines(self) -> None:
        self._line(title_of(self._proof.protocol), "bold")
        promises = [result.promise for result in self._proof.promises]
        for line in describe_connection(System(self._proof.protocol), promises):
            self._line(line, "dim")
        self._out.print()
        longest = max(len(claim_of(result.promise)) for result in self._proof.promises)
        column = min(longest, self._out.width // 3) + 5
        for result in self._proof.promises:
            outcome = Outcome.HOLDS if result.outcome is ProofOutcome.PROVED else Outcome[result.outcome.name]
            mark = MARKS[outcome]
            style = STYLES[outcome]
            if result.attempt.unchecked:
                mark, style = _CONDITIONAL_MARK, STYLES[Outcome.UNKNOWN]
            self._line(headline(result), style, lead=f" {mark} {claim_of(result.promise)}", column=column)

    def _print_theorem(self, scope: dict[str, str], results: list[PromiseProof]) -> None:
        self._out.print()
        names = [repr(claim_of(result.promise)) for result in results]
        self._section("theorem", [f"No run breaks {enumerated(names, 'or')}."])
        for lead, words in scope.items():
            self._section(lead, [words])
        if hints := list(dict.fromkeys(name for result in results for name in result.hints)):
            is_supplied = any(result.are_hints_supplied for result in results)
            origin = "supplied with the library, and proved now: " if is_supplied else ""
            self._section("hints", [origin + "; ".join(hints)])
        lemmas = list(dict.fromkeys(lemma for result in results for lemma in result.attempt.lemmas))
        is_cut = not self._options.verbose and len(lemmas) > _SHOWN_LEMMAS + 1
        for position, lemma in enumerate(lemmas[:_SHOWN_LEMMAS] if is_cut else lemmas):
            lead = ("" if position else "lemmas").ljust(COLUMN)
            self._line(lemma, lead=f"{lead}-", lead_style="dim", column=COLUMN + 2)
        if is_cut:
            self._section("", [f"and {len(lemmas) - _SHOWN_LEMMAS} more; --verbose prints all"])

    def _print_failure(self, result: PromiseProof) -> None:
        """Print the counterexample, the line that stopped the prover, or the step that could not be excluded."""
        self._out.print()
        self._out.rule(style="dim")
        if result.outcome is ProofOutcome.UNKNOWN:
            self._section("unproved", [claim_of(result.promise), reason(result)])
        if (report := result.violation) is not None:
            trace = report.trace(report.verdicts[0])
            explanation = report.explanation(report.verdicts[0], trace)
            self._out.print(TerminalDiagram(trace, explanation=explanation))
        elif result.attempt.source:
            self._line(result.attempt.source, "bold", column=COLUMN + 2)
        elif result.attempt.step:
            self._print_step(result.attempt)
        self._section("try", advice(self._proof.protocol, result))

    def _print_step(self, attempt: Attempt) -> None:
        lines = []
        if attempt.omits_nodes:
            lines.append("Not every node of a large instance is shown.")
        if attempt.action:
            lines.append(f"{attempt.action} breaks it from this state, which may be unreachable:")
        else:
            lines.append("It may be broken in this state:")
        self._section("step", lines)
        table = Table(
            "", "before", "after" if attempt.action else "", box=None, header_style="dim", pad_edge=False
        )
        for position, (name, old, new) in enumerate(attempt.step):
            if old != new:
                table.add_row(Text(name), Text(old), Text(new), style="bold")
            elif position < _SHOWN_ROWS:
                table.add_row(Text(name), Text(old))
        self._out.print(Padding(table, (0, 0, 0, COLUMN), expand=False))
