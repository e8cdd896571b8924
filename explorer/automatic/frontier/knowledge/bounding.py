"""The bound that the automatic search chooses for the parts of a state that grow without end.

A level of this axis says how often each such part may grow. Unlike the other axes, it is no part of a configuration:
a violation is a run of the unbounded model at every level. So all results are filed under their configuration, and only
those without a run record a level, up to which they are valid. The report states the lowest level that it relies on.
"""

import copy
import math
from collections.abc import Iterable, Mapping

from everyway.explorer.automatic.frontier.space.axes import ANY
from everyway.explorer.automatic.frontier.space.configurations import Configuration, is_below
from everyway.explorer.growth.parts import GrowingPart, bound_after
from everyway.explorer.growth.probe import KnownParts
from everyway.explorer.verdict import Path
from everyway.language.semantics.bound import MESSAGES, Bound, StateParts

RISES, FIRST_RISES = (2, 3, 4, 6, 8, 12, 16, 24), 2
"""The levels, and the one to begin with. A pass at level 1 would mislead: with one term, no leader is replaced."""
UNBOUNDED = math.inf
"""The level of a search that no bound has pruned."""


class Bounding:
    """What grows and where, and how far each result is valid."""

    def __init__(self) -> None:
        self.is_enabled = False
        """Whether the search may choose a bound. An assertion must name its own."""
        self.parts: tuple[GrowingPart, ...] = ()
        self.rises: float = FIRST_RISES
        """The level of new checks."""
        self.endless: list[Configuration] = []
        """The smallest configurations in which a probe has found growth."""
        self.finite: set[Configuration] = set()
        """The configurations in which a complete search has refuted the probe."""
        self._levels: dict[tuple[str, Configuration], float] = {}
        self._largest: dict[str, float] = {}

    def for_another_search(self) -> Bounding:
        """Return what is known about the states of the model, without the levels of the results."""
        other = copy.deepcopy(self)
        other._levels.clear()
        return other

    def known_parts(self, bound: Bound) -> KnownParts:
        """Return what the probe of a search within some bound need not find again."""
        limits = dict(bound.limits)
        endless = tuple(part.name for part in self.parts if part.name not in limits)
        return KnownParts(endless, tuple((self._largest | limits).items()))

    def add_sizes(self, sizes: Mapping[str, float]) -> None:
        """Record the sizes at which the parts have stopped growing in a probe."""
        for name, size in sizes.items():
            if all(part.name != name for part in self.parts):
                self._largest[name] = max(size, self._largest.get(name, size))

    @property
    def has_counter(self) -> bool:
        """Whether something grows that no reduction removes, as it may the messages on a link."""
        return any(part.name != MESSAGES for part in self.parts)

    def bound(self, rises: float) -> Bound:
        """Return the bound of a level."""
        return Bound() if rises == UNBOUNDED else bound_after(int(rises), self.parts)

    def around(self, path: Path, parts: StateParts) -> Bound:
        """Return the bound of the present level, widened so that it prunes no state of a run."""
        return parts.widen(self.bound(self.rises), [visit.state for visit in path])

    def is_endless(self, config: Configuration) -> bool:
        """Return whether no search of a configuration is expected to finish without a bound."""
        return any(is_below(other, config) for other in self.endless)

    def may_probe(self, config: Configuration) -> bool:
        """Return whether to look for growth. A model that grows only under unlimited faults gets a number instead."""
        return self.is_enabled and config not in self.finite and (ANY not in config or bool(self.parts))

    def add_growth(self, config: Configuration, bound: Bound, parts: Iterable[GrowingPart]) -> bool:
        """Record what grew in a search within some bound; return whether another search would now get a smaller one.

        Several parts rise with each counter. New ones are taken only from a search that has bounded all known ones.
        """
        is_new = not self.is_endless(config)
        if is_new:
            self.endless.append(config)
        if len(bound.limits) == len(self.parts):
            known = {part.name for part in self.parts}
            self.parts += tuple(part for part in parts if part.name not in known)
        for part in self.parts:
            self._largest.pop(part.name, None)
        return is_new or len(bound.limits) < len(self.parts)

    def restrict_to(self, configs: Iterable[Configuration]) -> None:
        """Bound only some configurations and those above them, because the growth has ended in the others.

        If there are none, the model counts as finite. Probing stops, because it would repeat its mistake.
        """
        self.endless = list(configs)
        if not self.endless:
            self.parts, self.is_enabled = (), False

    def set_level(self, name: str, config: Configuration, rises: float) -> None:
        """Record the level at which a complete search has not violated a promise."""
        self._levels[name, config] = rises

    def level(self, name: str, config: Configuration) -> float:
        """Return that level."""
        return self._levels.get((name, config), UNBOUNDED)
