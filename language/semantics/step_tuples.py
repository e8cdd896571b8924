"""Recognises ``return self.become(...), self.send(...)``, which reads as one step but is a choice between two."""

from collections.abc import Callable
from functools import cache
from typing import Any

from everyway.inspection.places import definition_place
from everyway.language.finding import Basis, Finding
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
    """Return the notice that a handler's tuple of steps means alternatives."""
    place = definition_place(method)
    prefix = f"{place.file}:{place.line}: " if place else ""
    return Finding(
        "tuple-of-steps",
        f"{prefix}{name} returns a tuple, and its comma means either step, never both. For both, "
        f"write self.become(...).send(...); for alternatives, return a list",
        rests_on=Basis.SAMPLE,
    )
