"""The branches of the model that a translation takes for dead. The real code must never enter one.

The rest of the audit aims at the lines and numbers that the interpreter has met, so it has no reason to try a branch
that the interpreter wrongly skips. This check goes the other way. It also fails if the branch changes no result in the
sample at hand.
"""

import ast
import dis
import itertools
from collections.abc import Iterator, Sequence
from types import CodeType, FrameType

from everyway.inspection.references import nested_codes
from everyway.language import Observer
from everyway.proofs.protocols.trusted.interpreter.source import definition_of
from everyway.proofs.protocols.trusted.paths import Span, Visits, span_of

Syntax = ast.expr | ast.stmt
_LOCATED_PREFIX = "LOAD_"
"""Every expression has a load. The compiler may give other instructions, such as jumps, the position of a neighbour."""


class DeadCode:
    """The dead branches of one translation. ``has_all_observers`` says whether it has read every observer."""

    def __init__(self, all_visits: Sequence[Visits], *, has_all_observers: bool) -> None:
        self._has_all_observers = has_all_observers
        codes = {code for visits in all_visits for code in visits.codes}
        self._read = {_identity(inner) for code in codes for inner in nested_codes(code)}
        self._files = {code.co_filename for code in codes}
        evaluated = {span for visits in all_visits for span in visits.spans}
        self._dead: set[Span] = set()
        for code in codes:
            for before, branch in _branches(definition_of(code)):
                if span_of(code, before) in evaluated and span_of(code, branch) not in evaluated:
                    self._dead.add(span_of(code, branch))
        self._offsets: dict[CodeType, frozenset[int]] = {}

    def offsets_in(self, code: CodeType) -> frozenset[int]:
        """Return the offsets of a function's instructions that only a dead branch runs."""
        if code not in self._offsets:
            self._offsets[code] = frozenset(
                instruction.offset
                for instruction in dis.get_instructions(code)
                if self._is_dead(code, instruction)
            )
        return self._offsets[code]

    def _is_dead(self, code: CodeType, instruction: dis.Instruction) -> bool:
        place = instruction.positions
        if place is None or not instruction.opname.startswith(_LOCATED_PREFIX):
            return False
        start = (place.lineno or 0, place.col_offset or 0)
        end = (place.end_lineno or 0, place.end_col_offset or 0)
        return any(
            span.file == code.co_filename and span.start <= start and end <= span.end for span in self._dead
        )

    def is_translated_call(self, frame: FrameType | None) -> bool:
        """Return whether the translation covers a running call.

        Code that no goal depends on, such as another promise's observer, may call a helper with other arguments.
        """
        while frame is not None and frame.f_globals.get("__package__") != __package__:
            code = frame.f_code
            if code.co_filename in self._files and _identity(code) not in self._read:
                return False
            if not self._has_all_observers and isinstance(frame.f_locals.get("self"), Observer):
                return False
            frame = frame.f_back
        return True


def _identity(code: CodeType) -> tuple[str, int]:
    """Return what a function's code shares with the copies that the purity checks compile."""
    return code.co_filename, code.co_firstlineno


def _branches(definition: ast.AST) -> Iterator[tuple[Syntax, Syntax]]:
    """Yield each part of a function that may be skipped, after the part that decides this."""
    for node in ast.walk(definition):
        for block in (getattr(node, "body", None), getattr(node, "orelse", None)):
            if isinstance(block, list):
                yield from itertools.pairwise(block)
        if isinstance(node, (ast.expr, ast.stmt)):
            yield from ((node, part) for part in _conditional_parts(node))


def _conditional_parts(node: Syntax) -> list[Syntax]:
    match node:
        case ast.If() | ast.For():
            return [node.body[0], *node.orelse[:1]]
        case ast.Match():
            guards = [case.guard for case in node.cases if case.guard is not None]
            return [*guards, *(case.body[0] for case in node.cases)]
        case ast.IfExp():
            return [node.body, node.orelse]
        case ast.BoolOp():
            return [*node.values[1:]]
        case ast.Compare():
            return [*node.comparators[1:]]
        case ast.ListComp() | ast.SetComp() | ast.GeneratorExp() | ast.DictComp():
            item = node.key if isinstance(node, ast.DictComp) else node.elt
            return [item, *(test for clause in node.generators for test in clause.ifs)]
    return []
