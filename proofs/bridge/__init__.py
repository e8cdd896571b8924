"""Refinement checks between an explored model and a theory.

This package has the mechanism. ``proofs/bridges/`` has the bridges of the library's models, which are written with it.
"""

from .mapping import Abstraction, Atom, Bridge, Fact, majorities, memberships, with_observers
from .refinement import keeps, refines

__all__ = [
    "Abstraction",
    "Atom",
    "Bridge",
    "Fact",
    "keeps",
    "majorities",
    "memberships",
    "refines",
    "with_observers",
]
