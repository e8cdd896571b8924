"""The second answer for a liveness promise that fails while a node stays down or a partition lasts.

Restarts and heals are allowed but not fair, so the shortest counterexample has none. It says nothing about recovery.
A second, quick search therefore repeats the table of these promises with fair restarts and heals. Each of its runs is
also a run of the first search, so it changes no verdict.
"""

from collections.abc import Callable
from concurrent.futures import Executor

from attrs import evolve

from everyway.language import Faults
from everyway.language.semantics.lasting_faults import LastingFaults

from .climb import Climb
from .frontier import Ending
from .knowledge.bugs import has_found_bug
from .knowledge.doubted import open_doubts
from .space.inference import REPAIRED_FAULTS

MIN_WORK, MAX_WORK = 3.0, 20.0
"""The second search gets the work that the first has done so far, within these limits."""


def search_with_repairs(
    first: Climb,
    faults: Faults | None,
    *,
    max_memory: int | None,
    executor: Executor | None,
    on_progress: Callable[[Climb], None],
) -> None:
    """Fill ``first.with_repairs`` for the promises that have come to need it. The arguments are those of ``first``."""
    evidence = first.evidence
    names = {
        name
        for name, violations in evidence.violations.items()
        if name not in first.with_repairs
        if any(
            LastingFaults.of(evidence.check.system, failure.loop_states)
            for failure in (*violations.values(), *open_doubts(evidence, name).values())
        )
    }
    if not names:
        return
    second = Climb(
        evidence.model,
        evolve(
            evidence.template, has_fair_repairs=True, excluded=frozenset(evidence.properties.keys() - names)
        ),
        faults,
        within=first.limits.seconds_left,
        work=min(max(first.budget.used, MIN_WORK), MAX_WORK),
        stop_at_bug=True,
        is_quick=True,
        max_memory=max_memory,
        executor=executor,
        on_progress=lambda _: on_progress(first),
    )
    second.budget.share_moves(first.budget)
    second.evidence.bounding = evidence.bounding.for_another_search()
    # The waits of the other cells could take the whole budget. The first search follows them, unless a bug ends it.
    if evidence.bounding.parts and not has_found_bug(evidence):
        second.plan.state.keep_cells_with(REPAIRED_FAULTS)
    second.run()
    first.with_repairs |= dict.fromkeys(names, second)
    if second.ended_by is Ending.INTERRUPT:
        raise KeyboardInterrupt
