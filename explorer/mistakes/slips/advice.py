"""The wording of slips: what the operands are, and what to write instead."""

import ast
from collections.abc import Iterator, Mapping, Sequence, Set, ValuesView
from enum import Enum
from numbers import Number
from pathlib import Path
from textwrap import shorten
from types import FunctionType, GeneratorType, MethodType, NoneType

from everyway.invariants.machinery.property import Property, claim_of
from everyway.language.action import Action
from everyway.language.message import Envelope, Message
from everyway.language.node import Node
from everyway.language.shared import Act, State
from everyway.language.variables import Cells
from everyway.language.world import World

from .kinds import Kind, kind_of, look_alike
from .operands import Operand

MAX_SOURCE_CHARS = 80
_NAMES: Mapping[type, str] = {
    NoneType: "None",
    str: "a string",
    GeneratorType: "a generator",
    MethodType: "a method",
    FunctionType: "a function",
    Iterator: "an iterator",
    ValuesView: "a view of a mapping's values",
    Cells: "a variable with one value per key",
    Envelope: "an envelope",
    Action: "an action",
    Act: "an action",
    World: "a world",
    State: "a state",
    Property: "a promise",
    property: "the declaration of a field",
}
_ON_MISMATCH: Mapping[Kind, str] = {
    property: "Read it from an instance, not from the class",
    FunctionType: "Call it: add the parentheses",
    Iterator: "Apply any(...), all(...), sum(...) or list(...) to it",
    Cells: "Select a key with [...], or use .values()",
    ValuesView: "Apply set(...) or list(...) to it",
    Envelope: "An envelope has .message, .sender and .to",
    Action: "An action has .kind, .node, .handler and .envelope",
    Act: "An action has .name and .arguments",
}
"""What to write instead of a value of each kind; the first that applies is shown."""
_ON_TRUTH: Mapping[Kind, str] = {
    property: _ON_MISMATCH[property],
    FunctionType: "Call it: add the parentheses",
    Iterator: "Apply any(...) or all(...) to it",
    Cells: "Select a key with [...], or apply any(...) or all(...) to its .values()",
    tuple: "Look for a stray comma, or apply any(...) or all(...) to it",
    list: "Apply any(...) or all(...) to it",
    Set: "Apply any(...) or all(...) to it",
    Node: "Test one of its fields, or world.is_up(node)",
    World: "Test its nodes or messages",
    type: "Write isinstance(value, cls)",
}
_COLLECTIONS = {tuple, list, Set, Mapping}


def describe_slip(file: str, node: ast.expr | ast.pattern, problem: str, prop: Property | None) -> str:
    """Return the text of the notice about a condition, which may be in a promise."""
    owner = "" if prop is None else f", in the promise '{claim_of(prop)}'"
    source = shorten(ast.unparse(node), MAX_SOURCE_CHARS)
    return f"{Path(file).name}, line {node.lineno}{owner}: `{source}` {problem}"


def describe_class(cls: type) -> str:
    """Return an instance of a class in words, such as "a Client node"."""
    kind = kind_of(cls)
    if name := _NAMES.get(cls) or (kind is not str and _NAMES.get(kind)):
        return name
    noun = " node" if kind is Node else " message" if issubclass(cls, Message) else ""
    return f"{'an' if cls.__name__[0] in 'AEIOUaeiou' else 'a'} {cls.__name__}{noun}"


def describe(operand: Operand) -> str:
    """Return an operand's values in words."""
    cls = next((one for one in operand.classes if one is not NoneType), NoneType)
    if issubclass(cls, type) and operand.values:
        return f"the class {getattr(operand.values[0], '__name__', '')}"
    return describe_class(cls)


def advice_on_mismatch(left: Operand, right: Operand) -> str:
    """Return how to compare two operands of different kinds."""
    kinds = left.kinds | right.kinds
    if str in kinds and any(isinstance(one, FunctionType) for one in (*left.values, *right.values)):
        return "Call it, or compare with its name in quotes"
    if advice := next((text for kind, text in _ON_MISMATCH.items() if kind in kinds), ""):
        return advice
    if {NoneType} in (left.kinds, right.kinds):
        return "Compare with the value that stands for nothing there, or test its truth value"
    for one in (left, right):
        if (
            one.kinds == {type}
            and one.values
            and (kind_of(one.values[0]) is Node) == (Node in kinds)
            and not issubclass(one.values[0], Enum)
        ):
            return f"Write isinstance(..., {one.values[0].__name__})"
    if Node in kinds and kinds.isdisjoint(_COLLECTIONS):
        if str in kinds:
            return "A node's name is node.id, and world[name] is the node"
        return "Compare one of the node's fields"
    enums = [
        cls
        for one in sorted((left, right), key=lambda one: one.is_fixed)
        for cls in one.classes
        if issubclass(cls, Enum) and len(cls)
    ]
    if enums and not all(one.is_fixed for one in (left, right) if enums[0] in one.classes):
        others = [one for one in (*left.values, *right.values) if not isinstance(one, enums[0])]
        return advice_on_member(enums[0], others)
    if Message in kinds:
        return "Write isinstance(..., cls), or compare one of its fields"
    if kinds & _COLLECTIONS:
        if kinds - {NoneType} <= _COLLECTIONS:
            return "Convert one side to the type of the other"
        return "Use len(...) for its size" if Number in kinds else "Use 'in' to look for an item"
    return "Compare values of one type"


def advice_on_member(enum: type[Enum], others: Sequence[object]) -> str:
    """Return which member of an enum to write instead of some other values."""
    member = next((one for one in enum if any(look_alike(one, other) for other in others)), None)
    example = f"{enum.__name__}.{(member if member is not None else next(iter(enum))).name}"
    return f"Write {example}" if member is not None else f"Compare with a member, such as {example}"


def advice_on_truth(operand: Operand) -> str:
    """Return what to write instead of an operand that is always true."""
    known = (text for kind, text in _ON_TRUTH.items() if kind in operand.kinds)
    return next(
        known, "Compare a value with it, using == or 'in'" if operand.is_fixed else "Compare it with a value"
    )
