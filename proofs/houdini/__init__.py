"""Inference of inductive invariants with the Houdini algorithm."""

from .search import find_invariant

__all__ = ["find_invariant"]
