"""Formats the result of a case as a sentence, such as "2PC keeps agreement under 1 crash"."""

from collections.abc import Iterator
from typing import Any

from everyway.language import Budget, Protocol, Strength, Timeouts
from everyway.language.faults import FAULTS
from everyway.language.model import without_idle_parameters
from everyway.support.naming import counted, enumerated, spaced

from .claim import Case, Expected

_VERBS = {
    Expected.HOLDS.value: "keeps",
    Expected.VIOLATED.value: "breaks",
    Expected.REACHABLE.value: "can reach",
    Expected.UNREACHABLE.value: "never reaches",
    "unknown": "was not decided on",
}
_ACRONYMS = {"2pc", "3pc", "acid", "cap", "pn"}
_NOUNS = {
    "agreement",
    "commit validity",
    "decision stability",
    "durability",
    "election safety",
    "eventual equality",
    "leader completeness",
    "log matching",
    "partial commit",
    "recovery",
    "state machine safety",
    "strong convergence",
    "strong eventual consistency",
    "validity",
}
"""Property names that read as nouns. All others are put in quotation marks."""


def statement(case: Case, found: str) -> str:
    """Return a sentence that states the result ``found``, such as "holds", about the case's model.

    The model's default bounds are omitted.

    >>> from everyway.claims import claims_of
    >>> statement(claims_of("2pc.commit-validity")[0].cases[0], "holds")
    '2PC keeps commit validity under 1 crash and 1 restart'
    """
    name = case.property.name
    promise = name if name in _NOUNS else f"“{name}”"
    network = f" when {case.network.description}" if case.network else ""
    circumstances = enumerated([*_describe_conditions(case)])
    under = f" under {circumstances}" if circumstances else ""
    return f"{describe_model(case.subject)} {_VERBS[found]} {promise}{under}{network}"


def describe_model(subject: Any) -> str:
    """Return a model's name and variant, with the parameters that differ from their defaults.

    >>> from everyway.models.two_phase_commit import CommitOnMajority
    >>> describe_model(CommitOnMajority(5))
    '2PC (commit-on-majority) with 5 participants'
    """
    if not isinstance(subject, Protocol):
        return _capitalise(spaced(type(subject).__name__))
    usual = str(type(subject)()).split(", ")
    title, *parameters = str(subject).split(", ")
    special = enumerated([words for words in parameters if words not in usual])
    return _capitalise(without_idle_parameters(title, subject)) + (f" with {special}" if special else "")


def _capitalise(title: str) -> str:
    name, space, variant = title.partition(" ")
    parts = [part.upper() if part in _ACRONYMS else part for part in name.split("-")]
    text = "-".join(parts)
    return f"{text[:1].upper()}{text[1:]}{space}{variant}"


def _describe_conditions(case: Case) -> Iterator[str]:
    """Yield descriptions of the case's faults, timeout mode and fairness."""
    for kind, budget in case.faults:
        if budget and kind != "heals":
            yield f"{counted(budget.count, FAULTS[kind].singular, FAULTS[kind].plural)}{_describe_scope(budget)}"
    if case.faults.heals is not None:
        yield f"{case.faults.heals.count or 'no'} heals"
    if case.timeouts is not None:
        yield "no timeouts" if case.timeouts is Timeouts.NEVER else f"{case.timeouts.value} timeouts"
    if case.fairness is not None and case.fairness.deliveries is Strength.STRONG:
        yield "strong fairness"


def _describe_scope(budget: Budget) -> str:
    """Return the nodes, messages or roles to which a budget is restricted, as a suffix."""
    if not budget.only:
        return ""
    text = [name if name[0].isupper() else _role_with_article(name, budget.count) for name in budget.only]
    return f" of {' or '.join(text)}"


def _role_with_article(role: str, count: int) -> str:
    if count > 1:
        return f"{role}s"
    return f"{'an' if role[0] in 'aeiou' else 'a'} {role}"
