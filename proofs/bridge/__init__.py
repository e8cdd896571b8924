"""Refinement checks between an explored model and a theory."""

from .mapping import Abstraction, Bridge, majorities, memberships, with_observers

__all__ = ["Abstraction", "Bridge", "majorities", "memberships", "with_observers"]
