"""The table engine: steps."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import numpy as np
from attrs import define, evolve

from .kernel import Mask, Numbers, Rows, Skipped


@define(eq=False)
class Steps:
    """Some steps, as columns: the state before each, by its position in the block; the row after it; and its move."""

    at: Numbers
    rows: Rows
    moves: Numbers
    sources: Numbers
    """Which ordinary source each comes from."""
    skipped: Skipped | None = None
    """Those that are not among these, because what they lead to is known."""
    changed: Any = None
    """Whether the state after it is another one, once that is known."""

    def __len__(self) -> int:
        return len(self.at)

    def only(self, kept: Mask | Numbers) -> Steps:
        """Return those that are kept, by a mask or their positions."""
        if kept.dtype == np.bool_:
            return evolve(self, skipped=None) if kept.all() else self.only(kept.nonzero()[0])
        at, rows, moves, sources = (column.take(kept, 0) for column in self._columns)
        return Steps(
            at, rows, moves, sources, None, None if self.changed is None else self.changed.take(kept)
        )

    @property
    def _columns(self) -> tuple[Numbers, Rows, Numbers, Numbers]:
        return self.at, self.rows, self.moves, self.sources

    @staticmethod
    def joined(some: Sequence[Steps]) -> Steps:
        """Return all of them, behind each other."""
        at, rows, moves, sources = map(np.concatenate, zip(*(steps._columns for steps in some), strict=True))
        return Steps(at, rows, moves, sources)
