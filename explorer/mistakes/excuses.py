"""Vacuity under faults: states what a promise that holds does not require under the faults of a check."""

from collections.abc import Iterable, Iterator

from everyway.invariants.machinery.needs import Excuse, needs_of
from everyway.invariants.machinery.property import Property
from everyway.language.finding import Finding, assumption
from everyway.support.naming import enumerated

from .vacuity import STATES_EXCUSED


def excuse_assumptions(holding: Iterable[Property], faults: Iterable[str]) -> Iterator[Finding]:
    """Yield an assumption for the promises that declare an ``Excuse`` for some of these kinds of faults."""
    kinds = set(faults)
    names_by_cases: dict[str, list[str]] = {}
    for promise in holding:
        excuses = [need for need in needs_of(promise) if isinstance(need, Excuse)]
        cases = dict.fromkeys(excuse.case for excuse in excuses if kinds.intersection(excuse.faults))
        if cases:
            names_by_cases.setdefault(" or ".join(cases).replace(" or if ", " or "), []).append(
                f"'{promise.name}'"
            )
    for text, names in names_by_cases.items():
        verb = "is" if len(names) == 1 else "are"
        yield assumption(STATES_EXCUSED, f"{enumerated(names)} {verb} not required {text}")
