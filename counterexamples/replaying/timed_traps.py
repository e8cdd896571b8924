"""Confirms a violation of ``recoverable`` under time bounds, on the reference semantics with integer clocks."""

from collections.abc import Sequence
from fractions import Fraction

from everyway.invariants.machinery.property import Broken, Property
from everyway.invariants.machinery.traps import Trap, confirm_trap
from everyway.language.system import System
from everyway.language.time.timed_system import Run, TimedSystem, TimedWorld
from everyway.language.time.timing import Timing

MAX_TIMED_STATES = 5_000
"""The number of states that are visited. Each tick leads to a further one."""


def confirm_timed_trap(
    system: System, timing: Timing, prop: Property, run: Run, times: Sequence[Fraction]
) -> Trap | None:
    """Return the trap in which a run ends at these times; None if it is impossible, or the goal can be reached."""
    timed = TimedSystem(system, timing)
    ends, _ = timed.follow(run, [time / timed.bounds.tick for time in times])

    def is_goal(state: TimedWorld) -> bool | Broken:
        violation = prop.judge(state.world)
        return True if violation is None else violation

    goal = Property(prop.name, prop.kind, is_goal, repairs=prop.repairs)
    trap = confirm_trap(timed, goal, ends[0], MAX_TIMED_STATES) if ends else None
    return None if trap is None else Trap(trap.violation, tuple(state.world for state in trap.later))
