"""A run that fewer faults propose, and that the replay accepts, is a counterexample to the check with all faults."""

import math

from hypothesis import strategies as st
from testkit.generated_systems import Case, cases
from testkit.random_cases import tried

from everyway import Limits, Outcome, always, always_eventually, every_step, recoverable
from everyway.answer.traces import trace_for
from everyway.explorer import Check, explore
from everyway.explorer.automatic.frontier.smaller_checks import SmallerChecks
from everyway.invariants import no_deadlock


def total(world) -> int:
    return sum(actor.memory + actor.disk for actor in world)


@tried(3, 100, parts=4, case=cases(), goal=st.integers(1, 4))
def test_the_whole_search_agrees_with_every_accepted_run(case: Case, goal: int):
    safety = [
        always(lambda world: total(world) + sum(world.left) != goal, name="reads the budgets"),
        every_step(lambda before, action, after: total(before) <= total(after), name="grows"),
    ]
    progress = [
        recoverable(lambda world: total(world) >= goal, name="can reach the goal"),
        always_eventually(lambda world: total(world) >= goal, name="reaches the goal"),
        no_deadlock(lambda world: total(world) >= goal),
    ]
    limits = Limits(max_states=2_000)
    whole = explore(Check(case.system(), safety + progress, limits=limits))
    held = {verdict.property.name for verdict in whole.verdicts() if verdict.outcome is Outcome.HOLDS}
    for promises in (safety, progress):  # a smaller search ends at its first violation of safety
        check = Check(case.system(), promises, limits=limits)
        smaller = SmallerChecks(check, math.inf)
        while smaller.run_next(total_work=1):
            pass
        smaller.close()
        for verdict in smaller.violations.values():
            assert verdict.property.name not in held
            trace_for(check, verdict)  # it raises unless the run violates the promise
