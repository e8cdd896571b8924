"""Commonly taught claims about distributed systems, each with the checks that decide it.

``claim.py`` defines the data types, one module per topic lists the claims, and ``references.py`` their papers.
``deciding.py`` runs the checks. ``statement.py`` words a result, and ``page.py`` writes the HTML page and the JSON.
``exercise_grader.py`` grades the solutions of the exercises in ``docs/exercises``.

``commands/`` has the commands ``claims`` and ``exercises``. ``docs/reference/claims.md`` is generated from here.
"""

from everyway.claims import (
    basics,
    cap_and_base,
    paxos,
    raft,
    three_phase_commit,
    transactions,
    two_phase_commit,
)
from everyway.support.errors import UsageError, did_you_mean

from .claim import Calculation, Case, Claim, Expected, Ruling

CLAIMS: tuple[Claim, ...] = (
    *basics.CLAIMS,
    *cap_and_base.CLAIMS,
    *transactions.ACID,
    *two_phase_commit.CLAIMS,
    *three_phase_commit.CLAIMS,
    *transactions.OUTBOX,
    *paxos.CLAIMS,
    *raft.CLAIMS,
)
"""All claims, ordered by topic."""

SYSTEMS = {
    "dist": "Distribution",
    "lw": "Leader and workers",
    "decen": "Decentralised election",
    "split": "Split brain",
    "cluster": "Cluster",
    "cap": "CAP",
    "base": "BASE",
    "acid": "ACID",
    "2pc": "Two-phase commit",
    "3pc": "Three-phase commit",
    "outbox": "Transactional outbox",
    "paxos": "Paxos",
    "raft": "Raft",
}
"""The heading of each system, by the prefix of its claims' ids."""


def claims_of(words: str) -> tuple[Claim, ...]:
    """Return the claims about a system, such as ``paxos``, or the claim with an id, such as ``paxos.agreement``.

    Raises ``UsageError``, with a suggestion, if ``words`` is neither.
    """
    found = tuple(claim for claim in CLAIMS if words in (claim.system, claim.id))
    if not found:
        known = [*dict.fromkeys(claim.system for claim in CLAIMS), *(claim.id for claim in CLAIMS)]
        systems = ", ".join(dict.fromkeys(claim.system for claim in CLAIMS))
        raise UsageError(
            f"unknown system or claim '{words}'.{did_you_mean(words, known)} The systems are {systems}."
        )
    return found


__all__ = ["CLAIMS", "SYSTEMS", "Calculation", "Case", "Claim", "Expected", "Ruling", "claims_of"]
