"""What the results so far imply for the configurations that were not checked."""

from collections.abc import Sequence

from everyway.explorer.automatic.frontier.checks.coverage import MESSAGE_FAULTS
from everyway.explorer.automatic.frontier.checks.handler_errors import NO_HANDLER_FAILS
from everyway.explorer.automatic.frontier.space.axes import ANY
from everyway.explorer.automatic.frontier.space.configurations import (
    Configuration,
    is_below,
    is_unlimited,
    moved,
)
from everyway.explorer.automatic.frontier.space.inference import REPAIRABLE
from everyway.explorer.engines.timed.zone_search import DECIDED as DECIDED_BY_ZONES
from everyway.explorer.engines.timed.zone_search import obstacle_to_progress
from everyway.explorer.growth.retries import excluded_retries
from everyway.explorer.safeguards.copies import needs_copies
from everyway.explorer.shrinking.violations import SAFETY
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.language.boundary import parts_of
from everyway.language.semantics.bound import Bound
from everyway.language.semantics.lasting_faults import LastingFaults
from everyway.language.semantics.time_mode import TimeMode
from everyway.language.system import System

from .bounding import UNBOUNDED
from .doubted import open_doubts, undoubted_passes, unfollowed_promises
from .evidence import Evidence

MANY_STATES = 100_000


def open_promises(evidence: Evidence, config: Configuration, rises: float = 0) -> set[str]:
    """Return the names of the promises that a configuration should be checked for, at some level of the bound."""
    names = set(evidence.properties)
    if evidence.time_mode.is_timed and obstacle_to_progress(evidence.check.system):
        names = {name for name in names if evidence.properties[name].kind in DECIDED_BY_ZONES}
    return {name for name in names if not is_implied(evidence, name, config, rises)}


def is_implied(evidence: Evidence, name: str, config: Configuration, rises: float = 0) -> bool:
    """Return whether the results so far make it unnecessary to check a promise in a configuration."""
    kind, space = evidence.properties[name].kind, evidence.space
    if evidence.deciding_configuration(name, config) != config:
        return True
    if name == NO_HANDLER_FAILS.name and not (
        evidence.has_given_axes or space.is_within_assumptions(name, config)
    ):
        return True  # an assert may rely on the assumptions, unless the caller asks for more faults
    is_noted = config in evidence.boundary_notes.get(name, ()) and config not in evidence.cut
    level = evidence.bounding.level(name, config)
    has_fewer_waits = is_noted and 0 < rises < level and name in unfollowed_promises(evidence, config)
    if is_noted and level >= rises and not has_fewer_waits:
        return True  # that search was complete, even if it left the promise undecided
    if rises < UNBOUNDED and has_stalled(evidence, name, config):
        return True  # following runs beyond the bound is slow, and only one stall is reported
    if name in evidence.reading_budgets and is_unlimited(config):
        return True  # without a limit, it sees a budget that no number leaves
    if kind is PropertyKind.POSSIBLE:  # larger budgets only add reachable states
        if not rises and config in evidence.complete and evidence.bounding.is_endless(config):
            return True  # it was not reached within the bound
        if config == space.default:
            return config in evidence.held[name] or config in evidence.unreached[name]
        is_unreached = any(evidence.includes(name, other, config) for other in evidence.unreached[name])
        # Once it is reached, only the fewest faults are still of interest.
        reached = valid_witnesses(evidence, name)
        is_smaller = any(is_below(config, other) for other in reached) and not is_unlimited(config)
        is_open = not reached or (is_smaller and may_need_less(evidence, name, config))
        return is_unreached or not is_open or not space.has_default_parameters(config)
    if kind in REPAIRABLE and space.has_fewer_nodes(config):
        return True  # fewer nodes tolerate fewer faults: one of two acceptors is no majority
    repairs = evidence.restarts_repair[name]
    restarts = space.level("restarts", config) if repairs else 0
    is_searched = config in evidence.sizes and config not in evidence.cut
    # Only a bug is worth a complete search for its shortest run. That of a known limit is shrunk.
    is_settled = is_searched or not space.is_within_assumptions(name, config)
    return any(
        evidence.includes(name, config, violated)
        and (violated != config or is_settled or violation.is_shortest)
        and restarts <= space.level("restarts", violated)
        and (space.is_lowered(config) or not space.is_lowered(violated))
        for violated, violation in evidence.violations[name].items()
    ) or is_held(evidence, name, config, rises)


def has_stalled(evidence: Evidence, name: str, config: Configuration) -> bool:
    """Return whether a configuration needs a bound, and a run without progress is known with no more faults."""
    space = evidence.space
    for stalled, doubt in open_doubts(evidence, name).items() if evidence.bounding.is_endless(config) else ():
        if needs_copies(doubt) or space.is_lowered(stalled):
            continue
        is_repairable = space.level("crashes", stalled) or LastingFaults.of(
            evidence.check.system, doubt.loop_states
        )
        if is_repairable or not space.is_within_assumptions(name, stalled):
            # A restart or a heal may repair this, and a known limit must not hide a bug under other faults.
            if is_below(stalled, config) and space.level("restarts", config) == space.level(
                "restarts", stalled
            ):
                return True
        elif sum(stalled) <= sum(config):
            return True
    return False


def breaks_beyond_bound(evidence: Evidence, config: Configuration) -> bool:
    """Return whether a counterexample in a configuration leaves the present bound."""
    bounding = evidence.bounding
    if not bounding.parts:
        return False
    paths = [found[config].path for found in evidence.violations.values() if config in found]
    parts = parts_of(evidence.check_at(config).system)
    return any(bounding.around(path, parts) != bounding.bound(bounding.rises) for path in paths if path)


def is_broken(evidence: Evidence, name: str, config: Configuration) -> bool:
    """Return whether a promise is known to be violated in a configuration or below it, at no lowered size."""
    space, config = evidence.space, evidence.deciding_configuration(name, config)
    restarts = space.level("restarts", config) if evidence.restarts_repair[name] else 0
    return any(
        evidence.includes(name, config, violated)
        and not space.is_lowered(violated)
        and restarts <= space.level("restarts", violated)
        for violated in evidence.violations[name]
    )


def is_held(evidence: Evidence, name: str, config: Configuration, rises: float = 0) -> bool:
    """Return whether a promise is known to hold in a configuration, from a check there or under more faults."""
    if evidence.properties[name].kind is PropertyKind.POSSIBLE:
        return config in evidence.held[name]
    return any(
        evidence.covers(name, held, config) and evidence.bounding.level(name, held) >= rises
        for held in evidence.held[name]
    )


def bounded_passes(evidence: Evidence) -> dict[Configuration, float]:
    """Return the level of each pass within a bound that no other pass covers at a higher level."""
    levels: dict[Configuration, float] = {}
    for name in evidence.properties if evidence.bounding.parts else ():
        for config in undoubted_passes(evidence, name):
            rises = evidence.bounding.level(name, config)
            if rises < UNBOUNDED and not is_held(evidence, name, config, rises + 1):
                levels[config] = min(rises, levels.get(config, rises))
    return levels


def has_bounded_pass(evidence: Evidence, name: str) -> bool:
    """Return whether some pass of a promise rests on the chosen bound."""
    return not all(is_held(evidence, name, config, UNBOUNDED) for config in undoubted_passes(evidence, name))


def retries_beyond(evidence: Evidence, bound: Bound) -> list[str]:
    """Return the types of messages of which no retry seems to fit into a bound, however early its timer fires."""
    system = evidence.check_at(evidence.space.with_any(["premature"])).with_added_bound(bound).system
    return excluded_retries(system) if isinstance(system, System) else []


def stated_level(evidence: Evidence) -> float:
    """Return the level within which all passes are valid. One at a lower level is covered by another."""
    return min(bounded_passes(evidence).values(), default=UNBOUNDED)


def stated_bound(evidence: Evidence) -> Bound:
    """Return the bound of that level."""
    return evidence.bounding.bound(stated_level(evidence))


def cannot_strike(evidence: Evidence, kind: str, config: Configuration) -> bool:
    """Return whether a fault is known to affect no message in the states of a configuration."""
    coverage = evidence.complete.get(config)
    if kind not in MESSAGE_FAULTS or coverage is None:
        return False
    return evidence.coverage.cannot_strike(kind, coverage, evidence.space.parameters_of(config))


def adds_only_impossible_fault(
    evidence: Evidence, config: Configuration, properties: Sequence[Property], rises: float
) -> bool:
    """Return whether the promises hold in a configuration that lacks only a fault which cannot occur there.

    That must be known up to the level ``rises``, because the first message may be sent beyond a lower one.
    """
    if evidence.complete_levels.get(config, UNBOUNDED) < rises < UNBOUNDED:
        return False  # its own pass would keep the report at the lower level
    if any(prop.name in evidence.reading_budgets for prop in properties):
        return False
    without = [
        (axis.name, moved(config, d, axis.usual - config[d]))
        for d, axis in enumerate(evidence.axes)
        if axis.is_fault and axis.usual < config[d] < ANY
    ]
    return any(
        cannot_strike(evidence, kind, lower)
        and all(lower in evidence.held[prop.name] for prop in properties)
        and all(evidence.bounding.level(prop.name, lower) >= rises for prop in properties)
        for kind, lower in without
    )


def unused_faults(evidence: Evidence, config: Configuration) -> set[str]:
    """Return the raised faults that never occurred in the complete check of a configuration."""
    coverage = evidence.complete.get(config)
    levels = zip(evidence.axes, config, strict=True)
    kinds = {axis.name for axis, level in levels if axis.is_fault and level > axis.usual}
    return set() if coverage is None else kinds.difference(coverage.struck)


def raise_had_no_effect(evidence: Evidence, config: Configuration) -> bool:
    """Return whether one raised level added no states, so that the successors are reached without it."""
    if config not in evidence.complete or evidence.complete_levels[config] < UNBOUNDED:
        return False
    return bool(unused_faults(evidence, config)) or any(
        level > (axis.usual if axis.kind != "wider" else axis.least)
        and moved(config, d, -1) in evidence.complete
        and evidence.sizes[moved(config, d, -1)] == evidence.sizes[config]
        for d, (axis, level) in enumerate(zip(evidence.axes, config, strict=True))
    )


def may_withhold(evidence: Evidence, config: Configuration) -> bool:
    """Return whether a copy was withheld with the parameters and the bound of a configuration, under any faults.

    A single result says no more: it includes the earlier checks on the same tables, which depend on the worker.
    """
    return evidence.space.parameters_of(config) in evidence.withheld


def needs_more_copies(evidence: Evidence, name: str, config: Configuration) -> bool:
    """Return whether safety holds, but perhaps only within a bound on copies that was not given."""
    if evidence.time_mode is TimeMode.BOUNDS or evidence.properties[name].kind not in SAFETY:
        return False
    coverage, larger = evidence.complete.get(config), evidence.space.with_more_copies(config)
    is_withheld = may_withhold(evidence, config) and (coverage is None or coverage.has_withheld_copy)
    is_untried = is_held(evidence, name, config) and not is_held(evidence, name, larger)
    is_open = is_withheld and is_untried and evidence.check.system.copies is None
    return is_open and not holds_with_any_copies(evidence, name, config)


def holds_with_any_copies(evidence: Evidence, name: str, config: Configuration) -> bool:
    """Return whether safety holds with any number of duplicates of each message. A withheld copy is one of them."""
    space, system = evidence.space, evidence.check.system
    faults = space.subject(duplicated := space.with_any(["duplicates"], config))[1]
    is_unrestricted = faults is not None and faults.duplicates.is_unlimited and not faults.duplicates.only
    is_unordered = not any(network.is_ordered for network in system.networks)
    is_plain = is_unrestricted and is_unordered and not evidence.time_mode.is_timed
    return is_plain and is_held_by_reduction(evidence, name, duplicated)


def is_held_by_reduction(evidence: Evidence, name: str, config: Configuration) -> bool:
    """Return whether a pass of the reduced search covers a configuration, so the promise reads no message or link."""
    return any(
        name in names and held in evidence.held[name] and evidence.covers(name, held, config)
        for held, names in evidence.reduced.items()
    )


def has_many_states(evidence: Evidence, config: Configuration) -> bool:
    """Return whether a configuration is known to be so large that symmetry or a symbolic search may pay off."""
    return max(evidence.sizes.get(config, 0), evidence.sizes.get(evidence.space.default, 0)) >= MANY_STATES


def may_need_less(evidence: Evidence, name: str, config: Configuration) -> bool:
    """Return whether a goal that is reached with some faults is not known to be reached with fewer."""
    is_raised = config != evidence.space.default and evidence.space.has_default_parameters(config)
    return is_raised and not any(is_below(other, config) for other in evidence.held[name])


def valid_witnesses(evidence: Evidence, name: str) -> set[Configuration]:
    """Return the configurations in which a goal was reached by a run on whose faults the design may rely."""
    return {
        config
        for config in evidence.held[name]
        if not (needs_duplicate(evidence, name, config) or needs_excluded_fault(evidence, name, config))
    }


def needs_excluded_fault(evidence: Evidence, name: str, config: Configuration) -> bool:
    """Return whether the run to a goal that was reached in a configuration exceeds the assumptions unasked."""
    space = evidence.space
    is_asked_for = evidence.has_given_axes or not space.is_within_assumptions(name, space.default)
    return not (is_asked_for or space.is_within_assumptions(name, used_by_witness(evidence, name, config)))


def needs_duplicate(evidence: Evidence, name: str, config: Configuration) -> bool:
    """Return whether the run to a goal that was reached in a configuration has a duplicate that nobody asked for."""
    space = evidence.space
    is_asked_for = evidence.has_given_axes or space.level("duplicates", space.default)
    return not is_asked_for and space.level("duplicates", used_by_witness(evidence, name, config)) > 0


def used_by_witness(evidence: Evidence, name: str, config: Configuration) -> Configuration:
    """For a goal that was reached in a configuration, return that with only the faults which the run has."""
    counts = evidence.witness_faults.get((name, config))
    if counts is None or name in evidence.reading_budgets:
        return config
    levels = zip(evidence.axes, config, strict=True)
    used = tuple(counts.get(axis.name, 0) if axis.is_fault else level for axis, level in levels)
    # An unspent restart can matter: messages to a crashed node are dropped only while it may restart.
    return config if used in evidence.unreached[name] else used
