"""Chooses the engine for random walks and runs them."""

from collections.abc import Sequence
from typing import Any

from everyway.invariants.machinery.property import Property
from everyway.language.system import System
from everyway.language.transition_system import TransitionSystem
from everyway.support.errors import UsageError
lazy from everyway.explorer.engines.simulation.table_walks import TableWalks

from .walks import ReferenceWalks, Walks


def walk(
    system: TransitionSystem,
    properties: Sequence[Property] = (),
    *,
    engine: str = "auto",
    **options: Any,
) -> Walks:
    """Run random walks on the given engine. The options are those of ``Walks``.

    Raises:
        UsageError: if ``walks``, ``steps``, ``seed`` or ``fault_rate`` is out of range.
        ModelError: if the model breaks a rule of the language.
    """
    for name, least in (("walks", 1), ("steps", 1), ("seed", 0)):
        number = options.get(name, least)
        if not isinstance(number, int) or isinstance(number, bool) or number < least:
            raise UsageError(f"{name} must be a whole number, {least} or more, not {number}.")
    rate = options["fault_rate"]
    if not isinstance(rate, (int, float)) or isinstance(rate, bool) or not 0 <= rate <= 1:
        raise UsageError(f"fault_rate must be a number from 0 to 1, not {rate}.")
    if not isinstance(system, System) or engine == "reference":
        return ReferenceWalks(system, properties, **options).run()
    return TableWalks(system, properties, **options).run()
