"""The terminal report of a proof by induction."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING

lazy from rich.text import Text

from everyway.cli.summary import COLUMN
from everyway.cli.terminal import say, supports_unicode
from everyway.proofs.induction.counterexample import CounterexampleToInduction
from everyway.proofs.induction.fragment import leaves_fragment
from everyway.proofs.induction.prover import Obligation, Outcome, Part, Proof
from everyway.proofs.language import TRUE, Conjunct, Theory, format_formula
from everyway.proofs.reports.state_table import (
    NOTHING,
    YES,
    Mark,
    Row,
    StateTables,
    Table,
    has_changes,
    state_tables,
)
from everyway.proofs.reports.wording import (
    covers,
    describe_updates,
    describe_violation,
    headline,
    reachability_note,
    title,
)
from everyway.support.glyphs import for_encoding
from everyway.support.naming import counted, enumerated

if TYPE_CHECKING:
    from rich.console import Console

MARKS = {Outcome.PROVED: "✓", Outcome.REFUTED: "✗", Outcome.UNKNOWN: "?"}
STYLES = {Outcome.PROVED: "green", Outcome.REFUTED: "bold red", Outcome.UNKNOWN: "yellow"}
_MAX_NAME_WIDTH = 34
_GAP = 2


class TheoryPrinter:
    """Base of the printers of results about a theory."""

    def __init__(self, console: Console) -> None:
        self.console = console

    def _say(self, words: str, style: str = "", *, lead: str = "", column: int | None = None) -> None:
        place = (COLUMN if lead else 0) if column is None else column
        say(self.console, words, style, lead=lead, lead_style="dim", column=place)


class ProofPrinter(TheoryPrinter):
    """Prints one proof."""

    def print(self, theory: type[Theory], proof: Proof, explore: str, *, verbose: bool) -> None:
        """Print the outcome, the obligations, what was proved, and the counterexamples to induction.

        Args:
            theory: the theory.
            proof: the result of the proof.
            explore: the command that explores the same protocol; empty if there is none.
            verbose: also print the theory as formulas, and every obligation.
        """
        self._say(f"{title(theory)}: {theory.about()}", "bold")
        self.console.print()
        for goal in proof.specification.goals:
            self._verdict(f"{goal.name}", headline(proof), proof.outcome)
            self._say(goal.about or self._formula(goal), column=3)
        self.console.print()
        self._obligations(proof)
        if verbose:
            self._print_theory(proof)
        self.console.print()
        if proof.outcome is Outcome.PROVED:
            self._print_proved(theory, proof)
        if proof.outcome is Outcome.UNKNOWN:
            self._print_unknown(proof)
        if proof.outcome is not Outcome.REFUTED:  # vacuity warnings are irrelevant once the proof is refuted
            for vacuity in proof.vacuities:
                self._say(vacuity, "yellow", lead="notice")
        for obligation in proof.refuted:
            self._refuted(proof, obligation)
        later = [one for one in proof.refuted if one.part is not Part.INITIATION]
        if later:
            self._say(reachability_note(later[0]))
            self._say("To find out which, check a model of the protocol" + (":" if explore else "."))
            if explore:
                self._raw([(f"  {explore}", "bold")])

    # Lines.

    def _verdict(self, name: str, words: str, outcome: Outcome) -> None:
        """Print a mark and a name, followed by the outcome on the same or the next line."""
        lead = f" {MARKS[outcome]} {name}"
        column = len(lead) + 2 if len(lead) <= _MAX_NAME_WIDTH else 3
        style = STYLES[outcome]
        say(self.console, words, style, lead=lead, lead_style=style, column=column)

    def _raw(self, parts: Iterable[tuple[str, str]]) -> None:
        """Print one line of styled pieces, truncated to the terminal's width."""
        line = Text(no_wrap=True, overflow="ellipsis")
        for words, style in parts:
            line.append(self._plain(words), style=style)
        line.rstrip()
        self.console.print(line)

    def _plain(self, words: str) -> str:
        if supports_unicode(self.console):
            return words
        return for_encoding(words.replace(YES, "yes").replace(NOTHING, "."), self.console.encoding)

    def _formula(self, conjunct: Conjunct) -> str:
        return format_formula(conjunct.formula)

    # Parts.

    def _obligations(self, proof: Proof) -> None:
        self._raw(
            [(_columns("obligation", "queries", "proved", "failed", "undecided", "slowest", "time"), "dim")]
        )
        for part in Part:
            self._raw([(_counts(part.value, [one for one in proof.obligations if one.part is part]), "")])
        self._raw([(_counts("all", proof.obligations), "")])

    def _print_theory(self, proof: Proof) -> None:
        """Print the theory as formulas, and then every obligation."""
        specification = proof.specification
        groups = [
            ("axiom", specification.axioms),
            ("initial", specification.initial),
            ("lemma", specification.lemmas),
            ("goal", specification.goals),
        ]
        for word, conjuncts in groups:
            if conjuncts:
                self.console.print()
            for conjunct in conjuncts:
                self._say(conjunct.name, lead=word)
                self._say(self._formula(conjunct), "dim", column=COLUMN)
        if specification.derived:
            self.console.print()
        for one in specification.derived:
            self._say(f"{one.name}({', '.join(variable.name for variable in one.variables)})", lead="means")
            self._say(format_formula(one.formula), "dim", column=COLUMN)
        self.console.print()
        for action in specification.actions:
            parameters = ", ".join(variable.name for variable in action.parameters)
            self._say(f"{action.name}({parameters})" if parameters else action.name, lead="action")
            guard = format_formula(action.step.guard)
            self._say("at any time" if action.step.guard is TRUE else f"if {guard}", "dim", column=COLUMN)
            self._say(describe_updates(action.step), "dim", column=COLUMN)
        self.console.print()
        cycle = leaves_fragment(specification)
        decidable = (
            "yes: z3 can decide every query of this theory, given time" if cycle is None else f"no: {cycle}"
        )
        self._say(decidable, lead="decidable", column=COLUMN + 1)
        self.console.print()
        for obligation in proof.obligations:
            mark = MARKS[obligation.outcome]
            line = f" {mark} {obligation.seconds:>7.3f} s  {obligation.name}"
            self._raw([(line, "" if obligation.outcome is Outcome.PROVED else STYLES[obligation.outcome])])

    def _print_proved(self, theory: type[Theory], proof: Proof) -> None:
        specification = proof.specification
        goals = enumerated([goal.name for goal in specification.goals])
        self._say(f"In every reachable state, {covers(proof)}: {goals}.", lead="proved")
        count = len(specification.actions)
        self._say(
            f"{counted(len(specification.lemmas), 'lemma')}, true initially and preserved by "
            f"{'each of the ' if count > 1 else ''}{counted(count, 'action')}; together they imply "
            f"{'the goals' if len(specification.goals) > 1 else 'the goal'}.",
            lead="by",
        )
        for number, axiom in enumerate(specification.axioms):
            self._say(axiom.about or self._formula(axiom), lead="" if number else "assumed", column=COLUMN)
        if theory.note:
            self._say(theory.note, lead="note")

    def _print_unknown(self, proof: Proof) -> None:
        for obligation in proof.obligations:
            if obligation.outcome is Outcome.UNKNOWN:
                self._say(f"{obligation.name}: {obligation.why}", "yellow", lead="undecided")
        cycle = leaves_fragment(proof.specification)
        if cycle is not None:
            self._say(
                f"z3 may never decide this theory: its quantifiers make sorts depend on each other ({cycle}).",
                "yellow",
                lead="notice",
            )
        self._say(
            "Nothing is proved. Give z3 more time for each query with --timeout SECONDS, or save the queries for other "
            "solvers with --save-queries DIR."
        )

    def _refuted(self, proof: Proof, obligation: Obligation) -> None:
        self._say(f"{MARKS[Outcome.REFUTED]} {obligation.name}", "bold red")
        counterexample = obligation.counterexample
        if counterexample is None:
            self._say("z3 found a counterexample, but could not minimise it within the limits.", column=2)
            self.console.print()
            return
        tables = state_tables(proof.specification, counterexample)
        self.console.print()
        self._states(tables, counterexample, obligation.part)
        self.console.print()
        broken = describe_violation(counterexample)
        self._say(broken.sentence, "red", lead="  broken", column=COLUMN)
        self._say(broken.formula, column=COLUMN)
        if obligation.part is Part.INITIATION:
            self._say(reachability_note(obligation), column=COLUMN)
        self.console.print()

    def _states(self, tables: StateTables, counterexample: CounterexampleToInduction, part: Part) -> None:
        self._say("; ".join(tables.elements), lead="  with", column=COLUMN)
        is_step = counterexample.action is not None
        goes = "; - marks what the step removes" if any(map(has_changes, tables.before)) else ""
        known = "an initial state" if part is Part.INITIATION else "all lemmas hold"
        self._say(f"{known}{goes}", lead="  before" if is_step else "  state", column=COLUMN)
        self._tables(tables.before)
        if tables.empty:
            self._say(f"empty: {', '.join(tables.empty)}", "dim", column=COLUMN)
        if is_step:
            self._say(counterexample.step, "bold", lead="  step", column=COLUMN)
            pairs = zip(tables.before, tables.after, strict=True)
            shown = [after for before, after in pairs if has_changes(before) or has_changes(after)]
            new = "+ marks what the step adds" if any(map(has_changes, shown)) else ""
            same = "the rest is unchanged" if len(shown) < len(tables.after) else ""
            words = "; ".join(filter(None, [new, same])) if shown else "nothing changes"
            self._say(words, lead="  after", column=COLUMN)
            self._tables(shown)

    def _tables(self, tables: Sequence[Table]) -> None:
        for table in tables:
            rows = [(table.title, *table.columns), *([self._cells(row) for row in table.rows])]
            widths = [max(len(self._plain(row[place])) for row in rows) for place in range(len(rows[0]))]
            margin = (" " * COLUMN, "")
            if any(rows[0]):
                heads = zip(rows[0], widths, strict=True)
                self._raw([margin, *((f"{word:<{width + _GAP}}", "dim") for word, width in heads)])
            for row in table.rows:
                parts = [margin, (f"{row.element:<{widths[0] + _GAP}}", "")]
                for cell, width in zip(row.cells, widths[1:], strict=True):
                    parts += self._cell(cell, width + _GAP)
                self._raw(parts)

    def _cells(self, row: Row) -> tuple[str, ...]:
        return (row.element, *("".join(words for words, _ in self._cell(cell, 0)) for cell in row.cells))

    def _cell(self, cell: tuple[Mark, ...], width: int) -> list[tuple[str, str]]:
        """Return a cell's pieces with their styles, padded to a width."""
        pieces: list[tuple[str, str]] = []
        for number, mark in enumerate(cell):
            sign = {"added": "+", "removed": "-"}.get(mark.change, "")
            style = (
                "bold red"
                if mark.is_blamed
                else {"added": "bold green", "removed": "yellow"}.get(mark.change, "")
            )
            pieces += [(", ", "")] if number else []
            pieces.append((self._plain(f"{sign}{mark.text}"), style))
        if not pieces:
            pieces = [(self._plain(NOTHING), "dim")]
        filled = width - sum(len(words) for words, _ in pieces)
        return [*pieces, (" " * filled, "")] if filled > 0 else pieces


def _columns(*words: str) -> str:
    first, *others = words
    return f"   {first:<13}" + "".join(f"{word:>10}" for word in others)


def _counts(name: str, obligations: Sequence[Obligation]) -> str:
    counts = [sum(one.outcome is outcome for one in obligations) for outcome in Outcome]
    slowest = max((one.seconds for one in obligations), default=0.0)
    time = sum(one.seconds for one in obligations)
    cells = [str(len(obligations)), *(str(count) if count else "-" for count in counts)]
    return _columns(name, *cells, f"{slowest:.3f} s", f"{time:.2f} s")
