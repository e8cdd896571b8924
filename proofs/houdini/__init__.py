"""Inference of inductive invariants with the Houdini algorithm."""

from .search import LIMITS, ROUNDS, Key, find_invariant
from .template import Template

__all__ = ["LIMITS", "ROUNDS", "Key", "Template", "find_invariant"]
