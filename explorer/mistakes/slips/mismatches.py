"""Decides whether two operands can never be equal, or one can never be an instance of a class."""

from collections.abc import Mapping, Sequence
from enum import Enum, Flag
from itertools import product
from numbers import Number
from types import NoneType
from typing import Any

from everyway.language.shared import State
from everyway.language.variables import Cells

from .advice import advice_on_member, advice_on_mismatch, describe, describe_class
from .kinds import STRUCTURAL, UNKNOWN, kind_of, look_alike
from .operands import Operand
from .stored import StoredValues

MAX_EXAMPLES = 30
"""The number of values of each operand that are compared pairwise."""


def value_mismatch(left: Operand, right: Operand, stored: StoredValues, *, is_part: bool = False) -> str:
    """Return why two operands can never be equal, and what to write; empty if they may be equal.

    Args:
        left: one operand.
        right: the other.
        stored: what the model may store in its state.
        is_part: whether the operands are items of collections, whose kinds may depend on other items. It then does
            not suffice that the model stores no value of the other side's kind.
    """
    kinds = left.kinds | right.kinds
    are_mappings = Mapping in kinds and not kinds.isdisjoint({Cells, State})
    if not left.kinds or not right.kinds or UNKNOWN in kinds or are_mappings:
        return ""
    if (left.kinds & right.kinds) - {NoneType}:
        if mismatch := _missing_member(left, right, stored) or _missing_member(right, left, stored):
            return mismatch
        return _mismatch_within(left, right, stored) if len(kinds) == 1 else ""
    if {NoneType} in (left.kinds, right.kinds):
        is_slip = _is_never_none(left, right, stored) or _is_never_none(right, left, stored)
    else:
        is_slip = (
            left.is_structural
            or right.is_structural
            or any(look_alike(*pair) for pair in product(_examples(left), _examples(right)))
            or (not is_part and _cannot_hold(left, right, stored) and _cannot_hold(right, left, stored))
        ) and not _may_be_a_union(left, right, stored)
    if _may_fall_back(left, right, stored) or _may_fall_back(right, left, stored):
        return ""
    # Other conditions may have hidden the states in which a field has a value of the other kind.
    if not is_slip or _has_held(left, right, stored) or _has_held(right, left, stored):
        return ""
    return f"it compares {describe(left)} with {describe(right)}. {advice_on_mismatch(left, right)}"


def class_mismatch(operand: Operand, classes: Sequence[Any]) -> str:
    """Return why an operand can never be an instance of one of the classes; empty if it may be."""
    if not classes or not all(isinstance(one, type) for one in classes):
        return ""
    kinds, wanted = operand.kinds - {NoneType}, set(map(kind_of, classes))
    if not kinds or kinds & wanted or UNKNOWN in kinds | wanted:
        return ""
    if any(
        issubclass(one, other) or issubclass(other, one) for one, other in product(operand.classes, classes)
    ):
        return ""
    if not (operand.is_structural or operand.declared or wanted <= STRUCTURAL):
        return ""
    advice = advice_on_mismatch(operand, Operand([], tuple(classes)))
    return f"{describe(operand)} is never {describe_class(classes[0])}. {advice}"


def _missing_member(operand: Operand, other: Operand, stored: StoredValues) -> str:
    """Return why no member of a ``StrEnum`` or an ``IntEnum`` equals a constant, or a member of another enum."""
    enum, values = _only_enum(operand), _examples(other)
    if enum is None or not values or operand.is_constant or not (other.is_constant or _only_enum(other)):
        return ""
    if any(member == value for member in enum for value in (*values, *other.values)):
        return ""
    # A field that starts with a member may get a plain string or number later.
    written = stored.classes_written(operand.slots) - {enum, NoneType}
    if not written <= {UNKNOWN} or _may_fall_back(operand, other, stored):
        return ""
    if written and not operand.declared and any(map(stored.may_store, values)):
        return ""
    return f"no member of {enum.__name__} equals {values[0]!r}. {advice_on_member(enum, values)}"


def _only_enum(operand: Operand) -> type[Enum] | None:
    """Return the enum of all values of an operand but None, unless it also accepts other values, as flags do."""
    match [cls for cls in operand.classes if cls is not NoneType]:
        case [cls] if issubclass(cls, Enum) and not issubclass(cls, Flag) and len(cls):
            return cls
    return None


def _mismatch_within(left: Operand, right: Operand, stored: StoredValues) -> str:
    """Return why two classes, or two sequences of one length, can never be equal."""
    if not left.values or not right.values:
        return ""
    if left.kinds == {type}:
        for one, other in ((left, right), (right, left)):
            if (instances := Operand([], tuple(one.values))).is_structural:
                return class_mismatch(instances, other.values)
    lengths = {len(one) for one in (*left.values, *right.values)} if left.kinds <= {tuple, list} else set()
    for at in range(min(lengths)) if len(lengths) == 1 else ():
        one, other = (Operand([value[at] for value in side.values]) for side in (left, right))
        if mismatch := value_mismatch(one, other, stored, is_part=True):
            return mismatch
    return ""


def _has_held(operand: Operand, other: Operand, stored: StoredValues) -> bool:
    """Return whether an operand's field or variable has a value of the other's kind in some state of the sample."""
    return not stored.kinds_in(operand.slots).isdisjoint(other.kinds - {NoneType} or other.kinds)


def _may_fall_back(operand: Operand, other: Operand, stored: StoredValues) -> bool:
    """Return whether a computed operand may be one of the other's values, as ``table.get(key, "none")`` may."""
    is_computed = not operand.slots and not operand.is_fixed
    return is_computed and any(map(stored.is_fallback, _distinct(other)))


def _is_never_none(operand: Operand, other: Operand, stored: StoredValues) -> bool:
    """Return whether the other operand is the constant None, and this one cannot be None."""
    if other.kinds != {NoneType} or not other.is_constant or NoneType in operand.kinds:
        return False
    if operand.is_constant:
        return operand.kinds == {property}
    is_stored = bool(operand.declared or operand.is_variable)
    return operand.is_fixed or (is_stored and NoneType not in stored.kinds_written(operand.slots))


def _cannot_hold(operand: Operand, other: Operand, stored: StoredValues) -> bool:
    """Return whether an operand can never have one of the other's values, which are of another kind."""
    if operand.is_fixed or (operand.declared and Number not in operand.kinds):
        return True
    if operand.is_variable and not stored.kinds_written(operand.slots).isdisjoint({UNKNOWN, *other.kinds}):
        return False
    values = _examples(other)
    if any(isinstance(one, type) and issubclass(one, BaseException) for one in (*values, *operand.values)):
        return False  # the result of a call that raised
    if not operand.declared and len(_distinct(operand)) < 2:
        # A single value may be a placeholder for values of any kind, unless it is a constant of the promise.
        return operand.is_argument and not any(map(stored.has_stored, operand.values))
    if operand.declared or operand.kinds.isdisjoint({str, Number}):
        values = [one for one in values if isinstance(one, str)]  # a marker such as "failed" fits anywhere
    return not any(map(stored.may_store, values))


def _may_be_a_union(left: Operand, right: Operand, stored: StoredValues) -> bool:
    """Return whether an operand of unknown origin may come from a field that allows the kinds of both."""
    if all(one.is_fixed or one.declared for one in (left, right)):
        return False
    return any(
        stored.declares_union(*pair) for pair in product(left.kinds - {NoneType}, right.kinds - {NoneType})
    )


def _distinct(operand: Operand) -> list[Any]:
    values = {repr(one): one for one in operand.values[: MAX_EXAMPLES**2] if one is not None}
    return list(values.values())[:MAX_EXAMPLES]


def _examples(operand: Operand) -> list[Any]:
    """Return some values that an operand had or may have, other than None."""
    enums = [cls for cls in operand.classes if issubclass(cls, Enum) and not operand.is_fixed]
    return [*_distinct(operand), *(member for cls in enums for member in cls)]
