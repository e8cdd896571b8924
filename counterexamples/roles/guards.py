"""Guards of transitions: the text that says why a node takes one arrow and not another with the same trigger.

A guard is the reason that the model gives with ``Step.because``, else conditions of the handler, else the step's name.
A condition is shown only if it held in every step that the transition stands for.
"""

import ast
import re
from collections.abc import Iterable, Sequence
from functools import cache

from attrs import field, frozen

from everyway.counterexamples.conditions.calls import HandlerCall
from everyway.counterexamples.conditions.recorders import Evaluation
from everyway.language import Action, Kind

MAX_REQUIRED_CONDITIONS = 3
_OPPOSITES: dict[type[ast.cmpop], type[ast.cmpop]] = {ast.Eq: ast.NotEq, ast.Is: ast.IsNot, ast.In: ast.NotIn}
_OPPOSITES_FOR_NUMBERS = _OPPOSITES | {ast.Lt: ast.GtE, ast.Gt: ast.LtE}
"""Sets are only partially ordered, so for them ``not a < b`` does not imply ``a >= b``."""


@frozen
class Condition:
    """A condition of a handler, with its outcome."""

    source: str
    is_true: bool
    orders_numbers: bool = field(default=False, eq=False)
    is_required: bool = field(default=False, eq=False)
    """Whether the other outcome leads to a branch that does nothing."""

    @classmethod
    def of(cls, evaluation: Evaluation) -> Condition:
        """Return an evaluation without its values."""
        *_, source = evaluation.site
        has_numbers = all(isinstance(value, (int, float)) for value in evaluation.values)
        return cls(
            source, evaluation.is_true, evaluation.is_ordering and has_numbers, evaluation.skipped is None
        )

    @property
    def opposite(self) -> Condition:
        """The same condition with the other outcome."""
        return Condition(self.source, not self.is_true)

    def __str__(self) -> str:
        text = self.source if self.is_true else _negate(self.source, self.orders_numbers)
        # Drop "self." for brevity, unless a local variable has the same name.
        names = set(re.findall(r"(?<![\w.])\w+", text))
        return re.sub(r"\bself\.(\w+)", lambda found: found[0] if found[1] in names else found[1], text)


@cache
def _negate(source: str, orders_numbers: bool) -> str:
    try:
        expression = ast.parse(source, mode="eval").body
    except SyntaxError:  # the pattern of a case
        return f"not ({source})"
    if isinstance(expression, ast.Compare) and len(expression.ops) == 1:
        pairs = _OPPOSITES_FOR_NUMBERS if orders_numbers else _OPPOSITES
        opposites = pairs | {second: first for first, second in pairs.items()}
        if opposite := opposites.get(type(expression.ops[0])):
            return ast.unparse(ast.Compare(expression.left, [opposite()], expression.comparators))
    return f"not ({source})" if " " in source else f"not {source}"


@frozen
class Alternative:
    """The steps of one transition, and the conditions that decided them."""

    actions: Sequence[Action]
    always: Sequence[Condition]
    """The conditions with the same outcome in all steps, in the order of their evaluation."""
    sometimes: frozenset[Condition]

    @classmethod
    def of(cls, actions: Sequence[Action], calls: Iterable[Sequence[HandlerCall]]) -> Alternative:
        """Summarize some steps, given for each the calls of its handler."""
        paths = [
            dict.fromkeys(Condition.of(evaluation) for call in of_step for evaluation in call.guards)
            for of_step in calls
        ]
        sometimes = frozenset(condition for path in paths for condition in path)
        always = [
            condition
            for condition in paths[0]
            if condition.opposite not in sometimes and all(condition in path for path in paths)
        ]
        return cls(actions, always, sometimes)

    @property
    def reason(self) -> str:
        """The note that all its steps share, if any. That of a timeout does not count, because it may be generated."""
        notes = {"" if action.kind is Kind.TIMEOUT else action.note for action in self.actions}
        return notes.pop() if len(notes) == 1 else ""

    @property
    def names(self) -> set[str]:
        """The labels of its steps."""
        return {action.label for action in self.actions}

    def condition_against(self, rival: Alternative) -> Condition | None:
        """Return the first condition that always holds here, and fails wherever the rival evaluates it."""
        for condition in self.always:
            if condition.opposite in rival.sometimes and condition not in rival.sometimes:
                return condition
        return None


def choose_guard(
    own: Alternative, rivals: Sequence[Alternative], *, same_label: Sequence[Alternative]
) -> str:
    """Return the guard of an arrow; empty if the handler chooses freely.

    Args:
        own: the steps of the arrow.
        rivals: the other transitions with its source and its trigger.
        same_label: those rivals that also send the same messages.
    """
    if own.reason and all(rival.reason != own.reason for rival in rivals):
        return own.reason
    deciding = {own.condition_against(rival) for rival in rivals}
    guard = " and ".join(str(condition) for condition in own.always if condition in deciding)
    ambiguous = [rival for rival in same_label if own.condition_against(rival) is None]
    if not any(rival.names != own.names for rival in ambiguous):
        return guard
    name, *other_names = sorted(own.names)
    name += ", …" if other_names else ""
    return f"{guard}: {name}" if guard else name


def find_threshold(own: Alternative, in_other_states: Sequence[Alternative]) -> str:
    """Return the first true ``<`` or ``>`` between numbers, such as a quorum, that is particular to an arrow.

    A small model may have no rival for it: among three servers, the first vote that arrives completes a majority.
    """
    for condition in own.always:
        is_general = bool(in_other_states) and all(condition in other.always for other in in_other_states)
        if condition.orders_numbers and condition.is_true and not is_general:
            return str(condition)
    return ""


def required_conditions(own: Alternative) -> str:
    """Return the conditions without which the handler would do nothing."""
    required = [str(condition) for condition in own.always if condition.is_required]
    shown = required[:MAX_REQUIRED_CONDITIONS]
    if len(required) > len(shown):
        shown.append("…")
    return " and ".join(shown)
