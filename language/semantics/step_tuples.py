"""Recognises ``return self.become(...), self.send(...)``, which reads as one step but is a choice between two."""

from __future__ import annotations

import ast
import inspect
from collections.abc import Callable
from functools import cache
from pathlib import Path
from typing import Any

from everyway.inspection.source import definition_of
from everyway.language.finding import Finding, assumption
from everyway.language.node import Node
from everyway.language.step import Step


def is_split_step(result: object, state: Node) -> bool:
    """Return whether a handler has returned a tuple in which one step only changes the node and another only sends."""
    if not isinstance(result, tuple):
        return False
    steps = [step for step in result if isinstance(step, Step) and step.weight is None]
    only_changes = any(not step.sends and step.state != state for step in steps)
    return only_changes and any(step.sends and step.only_sends for step in steps)


@cache
def comma_means_either(method: Callable[..., Any], name: str) -> Finding:
    """Return the assumption that a handler's tuple of steps is meant as alternatives."""
    return assumption(
        "tuple-of-steps",
        f"{_place_of_tuple(method)}{name} returns a tuple, and its comma means either step, never both. For both, "
        f"write self.become(...).send(...); for alternatives, return a list",
    )


def _place_of_tuple(method: Callable[..., Any]) -> str:
    """Return the lines that return a tuple, as a prefix; the handler's first line if a helper builds the tuple."""
    code = getattr(inspect.unwrap(method), "__code__", None)
    if code is None:
        return ""
    definition = definition_of(code)
    nodes = () if definition is None else ast.walk(definition)
    lines = sorted(node.lineno for node in nodes if isinstance(node, ast.Return) and _is_tuple(node.value))
    return f"{Path(code.co_filename).name}:{','.join(map(str, lines or [code.co_firstlineno]))}: "


def _is_tuple(value: ast.expr | None) -> bool:
    if isinstance(value, ast.IfExp):
        return _is_tuple(value.body) or _is_tuple(value.orelse)
    return isinstance(value, ast.Tuple) and len(value.elts) > 1
