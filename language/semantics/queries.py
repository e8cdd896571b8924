"""Calls a node's handlers in a world."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from everyway.language.world import World

from .behaviour import NOTHING, Answer, NeedsCell
from .handler_outcome import HandlerOutcome


def query(world: World, ask: Callable[..., Answer], *question: Any) -> tuple[HandlerOutcome, ...]:
    """Query a node's behaviour, supplying the variables that it reads on demand."""
    seen = NOTHING
    while isinstance(answer := ask(*question, seen), NeedsCell):
        seen |= {world.roster.layout.entry(answer.place, world.cells[answer.place])}
    return answer
