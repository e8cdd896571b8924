"""The caveats of a result: those of its assumptions that could change a verdict.

A caveat is an assumption of the result, as a ``Finding``. ``language/finding_kinds.py`` says which claims each kind
qualifies.
"""

from __future__ import annotations

import operator
from collections.abc import Iterable, Iterator, Sequence
from functools import reduce
from typing import TYPE_CHECKING, Any

from attrs import evolve

from everyway.explorer import Check, Finding, Outcome, Verdict
from everyway.explorer.mistakes.vacuity import assumptions
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.language.finding import COPY_WITHHELD, REQUESTS_MERGED
from everyway.language.finding_kinds import Claim, kind_of
from everyway.support.naming import enumerated

from .record import is_safety

if TYPE_CHECKING:
    from everyway.explorer.automatic.frontier.frontier import Frontier


def select(caveats: Iterable[Finding], claims: Iterable[Claim] | None) -> list[Finding]:
    """Return the caveats that could change one of the claims. None selects all."""
    if claims is None:
        return list(caveats)
    claimed = reduce(operator.or_, claims, Claim.RUN)
    return [caveat for caveat in caveats if kind_of(caveat.code).qualifies & claimed]


def wording(caveats: Iterable[Finding], *, is_verbose: bool = False) -> list[str]:
    """Return the lines for the terminal. Unless it is verbose, they lack advice, and similar ones share a line."""
    if is_verbose:
        return [caveat.text for caveat in caveats]
    groups: dict[str, list[Finding]] = {}
    for caveat in caveats:
        is_shared = kind_of(caveat.code).plural and caveat.subject and not caveat.role
        short = evolve(caveat, text=caveat.summary or caveat.text)
        groups.setdefault(caveat.code if is_shared else short.text, []).append(short)
    return [describe_group(group) for group in groups.values()]


def describe_group(findings: Sequence[Finding]) -> str:
    """Return one line for findings of one kind and one role."""
    first, names = findings[0], list(dict.fromkeys(finding.subject for finding in findings))
    plural = kind_of(first.code).plural
    return plural.format(role=first.role, names=enumerated(names)) if plural and names[1:] else first.text


def claim_of_pass(prop: Property) -> Claim:
    """Return what is claimed by saying that a promise holds."""
    if prop.kind is PropertyKind.POSSIBLE:
        return Claim.RUN
    if prop.kind is PropertyKind.TEMPORAL:
        return Claim.PASS | Claim.LIVENESS
    return Claim.PASS | Claim.RECOVERY if prop.kind is PropertyKind.RECOVERABLE else Claim.PASS


def claim_of_verdict(verdict: Verdict) -> Claim:
    """Return what a verdict claims."""
    if verdict.outcome is Outcome.HOLDS:
        return claim_of_pass(verdict.property)
    if verdict.outcome is Outcome.UNKNOWN:
        return Claim.UNDECIDED
    if verdict.path is None:  # that a goal is never reached is a claim about all runs
        return Claim.PASS
    return Claim.RUN if is_safety(verdict) else Claim.NO_PROGRESS


def claims_of_frontier(frontier: Frontier) -> Iterator[Claim]:
    """Yield what an automatic search claims. After a bug, only a promise that is decided counts as a pass."""
    yield from (claim_of_verdict(found.verdict) for found in frontier.all_breaks)
    for standing in frontier.standings:
        if standing.outcome is Outcome.UNKNOWN and not frontier.mistakes:
            yield Claim.UNDECIDED
        is_decided = standing.outcome is Outcome.HOLDS and not frontier.scope_of(standing).undecided
        has_passed = standing.holds_without_faults or bool(standing.survived)
        if has_passed and (is_decided or not frontier.mistakes):
            yield claim_of_pass(standing.property)


def warned_assumptions(check: Check, findings: Iterable[Finding]) -> list[Finding]:
    """Return the assumptions for which an assertion that passes issues a warning."""
    return [
        one
        for one in assumptions(findings)
        if kind_of(one.code).warns and not _is_expected_limit(check.system, one.code)
    ]


def _is_expected_limit(system: Any, code: str) -> bool:
    """Return whether a limit on copies was chosen, or the retries are those of a protocol in the library."""
    if code not in (COPY_WITHHELD.code, REQUESTS_MERGED.code):
        return False
    if system.copies is not None:
        return code == COPY_WITHHELD.code
    bases = type(system.protocol).__mro__
    return system.protocol.merges_copies or any(
        one.__module__.startswith("everyway.models.") for one in bases
    )
