"""The key under which a journal stores the result of a check."""

import ast
import math
import re
from collections.abc import Mapping
from enum import Enum
from typing import Any

from attrs import frozen

from everyway.explorer.automatic.frontier.planning.requests import Request
from everyway.explorer.automatic.frontier.space.configurations import Configuration
from everyway.explorer.portfolio.methods import Method


class SearchKind(Enum):
    """The search that gave a result."""

    BEAM = "beam"
    SYMBOLIC = "symbolic"
    REDUCED = "reduced"
    AFTER_FAULTS = "after-faults"
    NOVELTY = "novelty"
    """Any ``Attempt``. Those that search by rounds have seeds of their own."""


_KINDS_OF_METHODS = {
    Method.SYMBOLIC: SearchKind.SYMBOLIC,
    Method.REDUCED: SearchKind.REDUCED,
    Method.AFTER_FAULTS: SearchKind.AFTER_FAULTS,
}
_UNLIMITED = "any"
"""The stored level of a fault without a limit. JSON has no infinity."""

_TEXT_KEY = re.compile(
    r"(?P<levels>\(.*?\)) (?P<width>\d+) (?P<skipped>\[.*\])(?: while (?P<bound>.*\d)|(?P<deep> deep))?",
    re.DOTALL,
)
_TEXT_LIMIT = re.compile(r"(.+?)=([0-9.e+-]+)(?:,|$)", re.DOTALL)
_KINDS_OF_TEXT_WIDTHS = {0: SearchKind.SYMBOLIC, 1: SearchKind.REDUCED, 2: SearchKind.NOVELTY}


@frozen
class CheckKey:
    """Identifies one check of an automatic search."""

    levels: Configuration
    """The level of each axis. The last one, that of the copies, is present only if it is raised."""
    search: SearchKind
    width: int = 0
    """The width of a beam search."""
    skipped: frozenset[str] = frozenset()
    """The names of the promises that were not checked."""
    bound: tuple[tuple[str, float], ...] = ()
    """The limits of the bound that the automatic search has added."""
    is_deep: bool = False
    seed: int = 0
    """The seed of a novelty search."""

    @classmethod
    def of(cls, request: Request, levels: Configuration, skipped: frozenset[str]) -> CheckKey:
        """Return the key of a request."""
        if request.attempt is not None:
            return cls(levels, SearchKind.NOVELTY, seed=request.attempt.seed)
        search = _KINDS_OF_METHODS.get(request.method, SearchKind.BEAM)
        width = request.width if search is SearchKind.BEAM else 0
        if request.bound:
            return cls(levels, search, width, skipped, request.bound.limits)
        return cls(levels, search, width, skipped, is_deep=request.is_deep)

    def to_stored(self) -> dict[str, object]:
        """Return the key as JSON data."""
        return {
            "levels": [_UNLIMITED if math.isinf(level) else level for level in self.levels],
            "search": self.search.value,
            "width": self.width,
            "skipped": sorted(self.skipped),
            "bound": self.bound,
            "is_deep": self.is_deep,
            "seed": self.seed,
        }

    @classmethod
    def from_stored(cls, stored: Mapping[str, Any] | str) -> CheckKey:
        """Return the key in a line of a journal.

        Raises ``LookupError``, ``SyntaxError``, ``TypeError`` or ``ValueError`` if it is damaged.
        """
        if isinstance(stored, str):
            return cls._from_text(stored)
        levels: list[Any] = [math.inf if level == _UNLIMITED else int(level) for level in stored["levels"]]
        return cls(
            tuple(levels),
            SearchKind(stored["search"]),
            int(stored["width"]),
            frozenset(stored["skipped"]),
            tuple((name, limit) for name, limit in stored["bound"]),
            stored["is_deep"],
            stored["seed"],
        )

    @classmethod
    def _from_text(cls, text: str) -> CheckKey:
        """Parse a key of the formats 1 to 9, such as ``(1, inf) 64 ['agreement'] while client.attempt=4``."""
        match = _TEXT_KEY.fullmatch(text)
        if match is None:
            raise ValueError(text)
        levels = tuple(ast.literal_eval(match["levels"].replace("inf", "1e999")))
        skipped = ast.literal_eval(match["skipped"])
        search = _KINDS_OF_TEXT_WIDTHS.get(int(match["width"]), SearchKind.BEAM)
        if search is SearchKind.NOVELTY:
            return cls(levels, search, seed=skipped[0])  # the seed stands in the place of the promises
        width = int(match["width"]) if search is SearchKind.BEAM else 0
        limits = _TEXT_LIMIT.findall(match["bound"] or "")
        if match["bound"] and not limits:
            raise ValueError(text)
        bound = tuple((name, ast.literal_eval(limit)) for name, limit in limits)
        return cls(levels, search, width, frozenset(skipped), bound, is_deep=bool(match["deep"]))
