"""Calls ``decide``, for the tests of an engine or of the semantics. Their models are often partial on purpose."""

from attrs import evolve

from everyway import Outcome, Report
from everyway.explorer import Check
from everyway.explorer.conclusion.single_check import findings_of
from everyway.explorer.decide import decide
from everyway.explorer.portfolio import engine_for
from everyway.explorer.resolvers.implicit import reported


def one_search(subject, properties=None, **options):
    """Return the verdicts of one audited search. The arguments are those of ``check``.

    ``check`` goes on from there: it repeats the search with more copies or slow choices, and withholds a pass if a
    part of the model is dead. None of that happens here, and the findings are only those of this search.
    """
    asked = Check.of(subject, properties, **options)
    searched = asked.with_implicit_promises()
    decision = decide(searched, engine_for(searched))
    search = decision.search
    assert not decision.audit.difference, decision.audit.difference
    return Report(
        asked,
        reported(
            [evolve(one, outcome=Outcome.UNKNOWN) if one.is_partial else one for one in decision.verdicts]
        ),
        search.statistics,
        search.is_complete,
        search.limit_description,
        search.stopped_by or "",
        findings_of(asked, decision),
        search=search,
    )
