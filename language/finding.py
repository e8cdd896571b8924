"""Findings: notices and assumptions that qualify a verdict."""

from __future__ import annotations

from functools import cache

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


# The rules of the semantics that leave out real behaviour. The code that applies one adds its finding to
# ``System.applied_rules``, and every report lists that set.

POLL_WITHHELD = Finding(
    "copy-withheld",
    "a poll or retry does not resend a message that is still in flight; to send the withheld copies, count the "
    "attempts in a field",
    is_assumption=True,
)
COPY_WITHHELD = Finding(
    "copy-withheld",
    "an unchanged node does not resend a message that is still in flight",
    is_assumption=True,
)
"""Takes the place of ``POLL_WITHHELD`` if the protocol declares ``merges_copies``."""
REQUESTS_MERGED = Finding(
    "requests-merged",
    "equal requests in flight are executed once if their caller no longer waits for them",
    is_assumption=True,
)


@cache
def request_waited(role: str) -> Finding:
    """Return the assumption that a busy ``Process`` leaves other requests in flight."""
    return Finding(
        "request-waited",
        f"each {role} serves one request at a time, and a request had to wait; to serve two at once, add a second "
        f"{role} node",
        is_assumption=True,
    )
