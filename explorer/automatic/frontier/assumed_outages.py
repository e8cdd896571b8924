"""The search within the assumptions of a promise that an outage breaks by dropping messages or causing suspicions.

If the promise assumes no losses or no false suspicions, such a run is a known limit. But the first search keeps one
run for each configuration, so that run may hide a bug that needs only delays. A second search therefore repeats the
cells of partitions and cuts without these effects. Losses and suspicions then occur only within their own budgets.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable
from concurrent.futures import Executor

from attrs import evolve

from everyway.language import Faults, System
from everyway.language.faults import OUTAGE_EFFECTS, OUTAGES
from everyway.language.semantics.outage_effects import unlimited_effects
from everyway.language.transition_system import fault_assumptions

from .climb import Climb
from .frontier import Ending
from .knowledge.bugs import excused_outages
from .knowledge.evidence import Evidence


def by_outage_effects(evidence: Evidence, names: Iterable[str]) -> dict[frozenset[str], set[str]]:
    """Group some promises by the effects of an outage on which they assume no limit."""
    by_effects: dict[frozenset[str], set[str]] = defaultdict(set)
    system = evidence.check.system
    allowed = system.outage_effects if isinstance(system, System) else OUTAGE_EFFECTS
    for name in names:
        by_effects[allowed & unlimited_effects(fault_assumptions(system), name)].add(name)
    return by_effects


def search_within_assumptions(
    first: Climb,
    faults: Faults | None,
    *,
    max_memory: int | None,
    executor: Executor | None,
    on_progress: Callable[[Climb], None],
) -> None:
    """Fill ``first.within_assumptions`` for the promises that have come to need it; see ``search_with_repairs``."""
    evidence = first.evidence
    excused = [
        one
        for one in evidence.properties
        if one not in first.within_assumptions and excused_outages(evidence, one)
    ]
    for effects, names in by_outage_effects(evidence, excused).items():
        others = frozenset(evidence.properties.keys() - names)
        second = Climb(
            evidence.model,
            evolve(evidence.template, outage_effects=effects, excluded=others),
            faults,
            within=first.limits.seconds_left / 2,
            work=first.budget.total / 2,
            stop_at_bug=True,
            is_quick=True,
            max_memory=max_memory,
            executor=executor,
            on_progress=lambda _: on_progress(first),
        )
        second.evidence.bounding = evidence.bounding.for_another_search()
        second.plan.state.keep_cells_with(OUTAGES)
        second.run()
        first.within_assumptions |= dict.fromkeys(names, second)
        if second.ended_by is Ending.INTERRUPT:
            raise KeyboardInterrupt
