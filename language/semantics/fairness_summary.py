"""The fairness of a system as a report states it. Checkpoints and journals store ``describe_fairness`` instead."""

from __future__ import annotations

from typing import Any

from attrs import evolve

from everyway.language.fairness import Strength, declared_fairness, describe_fairness
from everyway.language.handler import Occasion
from everyway.language.shared import Shared
from everyway.support.naming import enumerated

from .definition import SystemDefinition

_OCCASIONS = {"choices": Occasion.CHOICE, "timeouts": Occasion.TIMEOUT, "suspicions": Occasion.SUSPICION}
"""The kinds of steps that occur only if a node has a handler for them."""


def summarize_fairness(system: Any) -> str:
    """Return the fairness of a system as text, without the kinds of steps that it has no handler for."""
    fairness = declared_fairness(system)
    if isinstance(system, SystemDefinition):
        absent: dict[str, Any] = {
            kind: Strength.NONE for kind, occasion in _OCCASIONS.items() if not system.has_handlers(occasion)
        }
        text = str(evolve(fairness, exempt=frozenset(), **absent))
    elif getattr(type(system), "fair", None) is Shared.fair and fairness.choices is not Strength.NONE:
        text = (
            f"{fairness.choices.value} fairness of {'processes' if fairness.per == 'process' else 'actions'}"
        )
    else:
        return describe_fairness(system)
    optional = [f"`{handler}`" for handler in sorted(fairness.exempt)]
    subject = "the step {} is" if len(optional) == 1 else "the steps {} are"
    return f"{text}; {subject.format(enumerated(optional))} optional" if optional else text
