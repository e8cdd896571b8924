"""Findings: notices and assumptions that qualify a verdict."""

from __future__ import annotations

from attrs import field, frozen


@frozen
class Finding:
    """One finding: a stable code for scripts, and a sentence for people.

    A *notice* reports something that never happened in the search, so a property may hold vacuously. An *assumption*
    reports something that the search took for granted, so the verdict holds only if the assumption does.
    """

    code: str
    text: str
    is_assumption: bool = field(default=False, kw_only=True)
