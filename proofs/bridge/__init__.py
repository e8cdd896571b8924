"""Refinement checks between an explored model and a theory."""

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
