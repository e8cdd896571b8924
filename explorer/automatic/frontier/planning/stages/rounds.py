"""The searches by rounds, for a model whose complete searches stop short of its later terms, views or ballots."""

from collections.abc import Collection

from attrs import evolve

from everyway.explorer.automatic.frontier.knowledge.bounding import UNBOUNDED
from everyway.explorer.automatic.frontier.knowledge.bugs import has_found_bug
from everyway.explorer.automatic.frontier.knowledge.evidence import Evidence
from everyway.explorer.automatic.frontier.knowledge.implications import is_implied
from everyway.explorer.automatic.frontier.planning.requests import SAMPLE_WORK, Batches, Request
from everyway.explorer.automatic.frontier.planning.state import PlanState
from everyway.explorer.automatic.frontier.space.axes import ANY, Axis
from everyway.explorer.automatic.frontier.space.configurations import Configuration, ConfigurationSpace, moved
from everyway.explorer.automatic.frontier.space.novelty_bounds import Bounds, within_assumptions
from everyway.explorer.automatic.frontier.space.novelty_schedule import Attempt, ByRounds
from everyway.explorer.resolvers.implicit import is_implicit
from everyway.explorer.shrinking.violations import SAFETY
from everyway.invariants.machinery.property import PropertyKind
from everyway.language import EverywayError, System
from everyway.language.arguments import with_parameters

EARLY_ROUNDS_WORK, LATE_ROUNDS_WORK, LARGER_ROUNDS_WORK = 6.0, 8.0, 4.0
"""The most work of the first search, of the second, and of that in a larger instance. One unit is about 5,000 steps."""
MIN_BUDGET, MAX_BUDGET_SHARE = 10.0, 0.4
"""A smaller budget is left to the table, and no search takes more than this share of a larger one."""
BASE_SHARE = 0.1
"""Even in a model with few shapes, a search gets this share of the work that the plan has done so far."""
MORE_NODES_WORK, HIGHER_LIMITS_WORK = 1.0, 6.0
"""The most work of the two searches that follow the table: with one more node of each kind, and with higher limits."""
FULL_WORK_AFTER, MIN_LIMITS_WORK = 10.0, 0.3
"""If a small model has taken less work so far, the second search shrinks in proportion, down to a minimum."""
LIMIT_FACTOR = 4
"""A random run wastes terms and entries, so it needs far higher limits than the shortest run to a bug does."""
MAX_RAISED_LIMIT = 10
"""A larger parameter stays as it is. It is a constant such as a duration, or a limit that few sampled runs reach."""
SUPPORTED_KINDS = (*SAFETY, PropertyKind.RECOVERABLE)
ROUNDS_SEEDS = 1 << 30
"""The offset that keeps these seeds apart from those of the novelty search, because a journal has one key for both."""
SAFETY_FAULTS = {
    "premature": ANY,
    "suspicions": ANY,
    "losses": ANY,
    "duplicates": 2,
    "crashes": ANY,
    "restarts": ANY,
}
TRAP_FAULTS = SAFETY_FAULTS | {"crashes": 1, "restarts": 0}
"""With more nodes down, nearly every protocol is stuck."""


def applies_to(evidence: Evidence) -> bool:
    """Return whether a model has several nodes, and neither time bounds nor timers of production code."""
    system = evidence.check.system
    if not isinstance(system, System) or evidence.time_mode.is_timed or system.clocked:
        return False
    return len(system.roster.names) > 1


def sample_early(state: PlanState) -> Batches:
    """Run the first search, unless that has happened."""
    if not state.has_sampled_rounds:
        state.has_sampled_rounds = True
        yield from state.as_side_work(_sample(state, state.space.default, EARLY_ROUNDS_WORK, number=0))


def has_larger_instances(state: PlanState) -> bool:
    """Return whether ``sample_larger_instances`` has anything to search."""
    return bool(_larger_instances(state))


def sample_larger_instances(state: PlanState) -> Batches:
    """Look for a violation of safety that the default parameters hide, as a limit on terms hides most of Raft's."""
    for config, work in _larger_instances(state).items():
        for batch in state.as_side_work(_sample(state, config, work, number=0, kinds=SAFETY)):
            yield [evolve(request, ignores_errors=True) for request in batch]


def _larger_instances(state: PlanState) -> dict[Configuration, float]:
    """Return the parameters to search after the table, each with its work."""
    evidence, space = state.evidence, state.space
    if state.scale > 1 or state.budget.total < MIN_BUDGET or has_found_bug(evidence):
        return {}
    instances = {}
    if state.is_large and any(axis.kind == "size" for axis in space.axes):
        instances[tuple(map(_larger_level, space.axes))] = MORE_NODES_WORK
    share = 1.0 if state.is_large else min(1.0, state.budget.used / FULL_WORK_AFTER)
    instances[_with_higher_limits(space)] = max(share * HIGHER_LIMITS_WORK, MIN_LIMITS_WORK)
    return {
        config: work
        for config, work in instances.items()
        if config != space.default and choose_targets(evidence, config, SAFETY)
    }


def _with_higher_limits(space: ConfigurationSpace) -> Configuration:
    """Return the default configuration with each small limit multiplied, or raised from 0, if the model accepts it."""
    config = space.default
    for position, axis in enumerate(space.axes):
        value = axis.value(axis.usual)
        if axis.kind != "wider" or type(value) is not int or not 0 <= value <= MAX_RAISED_LIMIT:
            continue
        wanted = max(LIMIT_FACTOR * value, 1)
        raised = moved(config, position, int(min(wanted - value, axis.highest - axis.usual)))
        try:
            with_parameters(space.model, space.subject(raised)[0])
        except EverywayError, ValueError, AssertionError:  # from a validator
            continue
        config = raised
    return config


def sample_late(state: PlanState) -> Batches:
    """Run a longer search, and one with more nodes and doubled limits."""
    if not (state.evidence.bounding.has_counter or state.has_open_cells):
        return
    default = state.space.default
    yield from _sample(state, default, state.scale * LATE_ROUNDS_WORK, number=state.scale)
    larger = tuple(map(_larger_level, state.space.axes))
    if larger != default:
        yield from _sample(state, larger, state.scale * LARGER_ROUNDS_WORK, number=state.scale)


def _larger_level(axis: Axis) -> int:
    value = axis.value(axis.usual)
    if axis.kind == "size":
        increase = 1
    elif axis.kind == "wider" and type(value) is int:
        increase = max(value, 0)
    else:
        increase = 0
    return int(min(axis.usual + increase, axis.highest))


def _sample(
    state: PlanState,
    config: Configuration,
    work: float,
    number: int,
    kinds: Collection[PropertyKind] = SUPPORTED_KINDS,
) -> Batches:
    """Share some work among the promises' fault budgets. What one search does not need is left for the next."""
    budget = state.budget
    if budget.total < MIN_BUDGET:
        return
    end = budget.used + min(work, MAX_BUDGET_SHARE * budget.total)
    strategy = ByRounds(base_work=BASE_SHARE * budget.used)
    seed = ROUNDS_SEEDS + (state.seed << 16) + number
    targets = choose_targets(state.evidence, config, kinds)
    for done, bounds in enumerate(targets):
        limit = min(end - budget.used, budget.left) / (len(targets) - done)
        if limit >= SAMPLE_WORK:
            yield [Request(bounds.levels, limit, attempt=Attempt(bounds, strategy, seed, limit))]


def choose_targets(
    evidence: Evidence, config: Configuration, kinds: Collection[PropertyKind] = SUPPORTED_KINDS
) -> list[Bounds]:
    """Return the fault budgets to search at the parameters of a configuration, each with its undecided promises."""
    if not applies_to(evidence):
        return []
    system = evidence.check.system
    names_by_levels: dict[Configuration, set[str]] = {}
    # Traps come first, because their search is shorter.
    for name, prop in sorted(evidence.properties.items(), key=lambda item: item[1].kind in SAFETY):
        is_supported = prop.kind in kinds and not is_implicit(prop)
        if not is_supported or name in evidence.reading_budgets:
            continue
        for bounds in within_assumptions(
            system, evidence.axes, _wanted_levels(evidence, name, config), [name]
        ):
            if not is_implied(evidence, name, bounds.levels, UNBOUNDED):
                names_by_levels.setdefault(bounds.levels, set()).add(name)
    return [Bounds(levels, frozenset(names)) for levels, names in names_by_levels.items()]


def _wanted_levels(evidence: Evidence, name: str, config: Configuration) -> dict[str, int]:
    faults = dict(SAFETY_FAULTS if evidence.properties[name].kind in SAFETY else TRAP_FAULTS)
    if evidence.relies_on_restarts(name):
        faults["restarts"] = ANY
    if evidence.undeclared is not None:
        faults["crashes"] = 0
    return {
        axis.name: max(level, faults.get(axis.name, 0)) if axis.is_fault else level
        for axis, level in zip(evidence.axes, config, strict=True)
    }
