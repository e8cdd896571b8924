"""The fairness of a system as a report states it. Checkpoints and journals store ``describe_fairness`` instead."""

from typing import Any

from attrs import evolve

from everyway.language.fairness import Strength, declared_fairness, describe_fairness
from everyway.language.handler import Occasion
from everyway.language.shared import Shared
from everyway.support.naming import enumerated

from .definition import SystemDefinition

_OCCASIONS = {"choices": Occasion.CHOICE, "timeouts": Occasion.TIMEOUT, "suspicions": Occasion.SUSPICION}
"""The kinds of steps that occur only if a node has a handler for them."""


def fair_steps(system: Any) -> dict[Strength, str]:
    """Return the steps that are weakly and strongly fair, without the kinds that the system has no handler for."""
    fairness = declared_fairness(system)
    if not isinstance(system, SystemDefinition):
        steps = "processes" if fairness.per == "process" else "actions"
        return {fairness.choices: steps} if _has_declared_actions(system) else {}
    absent: dict[str, Any] = {
        kind: Strength.NONE for kind, occasion in _OCCASIONS.items() if not system.has_handlers(occasion)
    }
    return evolve(fairness, **absent)._fair_kinds()


def fairness_remarks(system: Any) -> list[str]:
    """Return what ``fair_steps`` does not say."""
    fairness, is_protocol = declared_fairness(system), isinstance(system, SystemDefinition)
    if not (is_protocol or _has_declared_actions(system)):
        return [describe_fairness(system)]
    remarks = [] if fair_steps(system) else ["no fairness"]
    if is_protocol:
        remarks += evolve(fairness, exempt=frozenset())._exceptions()
    if optional := [f"`{handler}`" for handler in sorted(fairness.exempt)]:
        subject = "the step {} is" if len(optional) == 1 else "the steps {} are"
        remarks.append(f"{subject.format(enumerated(optional))} optional")
    return remarks


def summarize_fairness(system: Any) -> str:
    """Return the fairness of a system in one line."""
    clauses = [f"{strength.value} fairness of {steps}" for strength, steps in fair_steps(system).items()]
    return "; ".join([*clauses, *fairness_remarks(system)])


def _has_declared_actions(system: Any) -> bool:
    """Return whether a ``Shared`` model has fair actions, and no ``fair`` method of its own."""
    is_default = getattr(type(system), "fair", None) is Shared.fair
    return is_default and declared_fairness(system).choices is not Strength.NONE
