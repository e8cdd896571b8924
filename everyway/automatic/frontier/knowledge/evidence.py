"""The results of the checks of an automatic search, and what they imply for configurations that were not checked."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from attrs import evolve

from everyway.automatic.frontier.checks.coverage import MESSAGE_FAULTS, Coverage, TotalCoverage
from everyway.automatic.frontier.checks.handler_errors import NO_HANDLER_FAILS
from everyway.automatic.frontier.checks.result import CheckResult
from everyway.automatic.frontier.checks.tasks import CheckTemplate, TaskFailure
from everyway.automatic.frontier.space.axes import ANY, Axis, axes_of, with_copies_axis
from everyway.automatic.frontier.space.configurations import (
    Configuration,
    ConfigurationSpace,
    is_below,
    is_unlimited,
    moved,
)
from everyway.automatic.frontier.space.inference import REPAIRABLE, is_about_dead_nodes, restarts_repair
from everyway.explorer.check import Check
from everyway.explorer.conclusion.doubts import Doubts
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.engines.timed.search import DECIDED as DECIDED_BY_ZONES
from everyway.explorer.resolvers.implicit import is_implicit
from everyway.explorer.safeguards.copies import needs_copies
from everyway.explorer.verdict import Outcome, Verdict, Waits
from everyway.invariants.machinery.promise_code import names_used
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.language import EverywayError, Faults, Model, System
from everyway.language.arguments import with_parameters
from everyway.language.boundary import parts_of
from everyway.language.fairness import Strength
from everyway.language.semantics.bound import Bound
from everyway.language.semantics.lasting_faults import LastingFaults
from everyway.language.transition_system import fault_assumptions

from .bounding import UNBOUNDED, Bounding

MANY_STATES = 100_000


class LoweredViolation(NamedTuple):
    """A violation under the fault budgets that its run needs, which may be below those at which the search starts."""

    config: Configuration
    violation: Verdict
    original: Verdict


class Evidence:
    """What is known about a model so far.

    Args:
        model: the model with its default parameters.
        template: the properties and options of each check.
        faults: the fault budgets of the first check; by default none.
        axes: what the search may change; by default every parameter and every fault that applies.
    """

    def __init__(
        self,
        model: Model,
        template: CheckTemplate,
        faults: Faults | None,
        axes: Sequence[Axis] | None,
    ) -> None:
        self.model, self.template = model, template
        self.check = template.check(model, faults)
        system = self.check.system
        self._are_restarts_fair = isinstance(system, System) and system.fairness.restarts is not Strength.NONE
        self._keeps_nodes_down = False
        """Whether the caller has given fewer restarts than crashes."""
        progress = [prop for prop in self.check.properties if prop.kind in REPAIRABLE and prop.repairs]
        awaits_restarts = self._are_restarts_fair or (
            progress and all(prop.awaits_restarts for prop in progress)
        )
        if faults is not None and faults.restarts.count < faults.crashes.count:
            if template.has_given_restarts or faults.restarts or not awaits_restarts:
                self._keeps_nodes_down = True
            else:
                restarts = evolve(faults.restarts, count=faults.crashes.count)
                self.check = template.check(model, evolve(faults, restarts=restarts))
                system = self.check.system
        self.axes = with_copies_axis(axes_of(system) if axes is None else axes, system)
        self._has_given_axes = axes is not None
        self.space = ConfigurationSpace(
            model, self.axes, system.faults if isinstance(system, System) else None
        )
        self.properties: dict[str, Property] = {}
        self.checks = self.states = 0
        self.undeclared: EverywayError | None = None
        """The error that rules out crashes, if the model does not declare which fields survive them."""
        self.failures: dict[Configuration, EverywayError] = {}
        """The errors that the model raised with a lowered parameter or unlimited faults."""
        self.refusals: dict[Configuration, EverywayError] = {}
        """Why no system could be built for a configuration, such as too many nodes for partitions."""
        self.violations: dict[str, dict[Configuration, Verdict]] = {}
        """For each promise, the configurations in which it is violated."""
        self.lowered: dict[tuple[str, Configuration], LoweredViolation] = {}
        """For a promise and a configuration in which it is violated: the run without the faults it does not need."""
        self.boundary_notes: dict[str, dict[Configuration, Verdict]] = {}
        """For each promise, its verdicts that rest on the boundary."""
        self.shrunk: list[Verdict] = []
        """The violations that need not be shrunk again."""
        self.remarks: dict[tuple[str, Configuration], str] = {}
        """For a promise and a configuration with a shrunk violation: the sizes below the defaults that allow it too."""
        self.held: dict[str, set[Configuration]] = {}
        """For each promise, the configurations in which it holds in all states."""
        self.complete: dict[Configuration, Coverage | None] = {}
        """The configurations that were searched completely, with their coverage if it is known."""
        self._complete_levels: dict[Configuration, float] = {}
        self.reduced: set[Configuration] = set()
        """The configurations in which the reduced search has shown that some promises hold."""
        self.coverage = TotalCoverage()
        self.sizes: dict[Configuration, int] = {}
        """The number of states of each checked configuration; an estimate if it is in ``cut``."""
        self.cut: set[Configuration] = set()
        """The configurations of which only a sample was searched."""
        self.withheld: set[Configuration] = set()
        """The ``parameters_of`` each configuration in which a search has reached the bound on copies."""
        self.doubts = Doubts(self._covers)
        """The unconfirmed results. A setting is a configuration with the default copies, and a bound is a level."""
        self.bounding = Bounding()
        self.difference = ""
        """How a check differed from the reference semantics, if an audit found that. Nothing holds after that."""
        self.unreached: dict[str, set[Configuration]] = {}
        """For each ``possible`` promise, the configurations in which no state satisfies it."""
        self._witness_faults: dict[tuple[str, Configuration], Mapping[str, int]] = {}
        """For a ``possible`` promise and a configuration in which it was reached: the faults of that run."""
        self.occurred_alone: dict[str, int] = {}
        """For each kind of fault that occurs without any other: the most that one run is known to have."""
        self.restarts_repair: dict[str, bool] = {}
        """For each promise, whether more restarts may remove a violation."""
        self.reading_budgets: set[str] = set()
        """The promises that have read how many faults are left. No result of theirs follows from another."""
        self.is_timed = self.check.timing is not None
        """Whether the checks have time bounds. Only zones keep to these: no other search, sample or shrinking does."""
        self._add_properties(self.check.properties)

    def template_at(self, config: Configuration) -> CheckTemplate:
        """Return the template with the settings of a configuration that are neither parameters nor faults."""
        return self.template.with_options(copies=self.space.copies(config))

    def check_at(self, config: Configuration) -> Check:
        """Return the single check of a configuration."""
        parameters, faults = self.space.subject(config)
        return self.template_at(config).check(with_parameters(self.model, parameters), faults)

    def add_result(self, config: Configuration, result: CheckResult, rises: float = UNBOUNDED) -> bool:
        """Record the result of a check; return whether it has a new violation, or reaches a goal with fewer faults.

        ``rises`` is the level of its bound. A violation under unlimited faults is not recorded; see
        ``shrunk_violations.add_with_numbers``.
        """
        self.checks += 1
        self.states += result.states
        faults, parameters = self.space.subject(config)[1], self.space.parameters_of(config)
        if result.coverage is not None and result.is_from_reduced_search:
            self.coverage.add_reduced(result.coverage, faults or Faults(), result.is_complete)
        elif result.coverage is not None:
            self.coverage.add(result.coverage, faults, parameters, result.is_complete)
            self._add_occurrences(config, result.coverage)
        if result.has_withheld_copy:
            self.withheld.add(parameters)
        if any(verdict.property.name not in self.properties for verdict in result.verdicts):
            self._add_properties(self.check_at(config).properties)
        self._add_reads(result.parts_read)
        rises = rises if result.is_pruned else UNBOUNDED
        added = [self._add_verdict(config, verdict, result, rises) for verdict in result.verdicts]
        for name, counts in result.witness_faults.items():
            self._witness_faults[name, config] = counts
        if not result.is_from_reduced_search:
            self._add_size(config, result, rises)
        elif result.held:
            self.reduced.add(config)
        self.add_difference(result.difference)
        return any(added)

    def _add_verdict(
        self, config: Configuration, verdict: Verdict, result: CheckResult, rises: float
    ) -> bool:
        name = verdict.property.name
        verdict = evolve(verdict, property=self.properties[name])
        if verdict.is_partial and not self._needs_partial_pass(name, config):
            verdict = evolve(verdict, outcome=Outcome.UNKNOWN)
        is_news = False
        if verdict.outcome is Outcome.VIOLATED:
            is_news = self.add_violation(name, config, verdict)
        elif verdict.outcome is Outcome.HOLDS:
            if verdict.property.kind is PropertyKind.POSSIBLE:
                is_news = self._may_need_less(name, config)
                self.violations[name].clear()
            self.held[name].add(config)
            setting, level = self.space.split_copies(config)
            # A result has passes only if its audit has succeeded.
            self.doubts.add_pass(
                verdict, setting, level, is_pruned=result.is_pruned, is_audited=True, rises=rises
            )
        else:
            self.doubts.add(verdict, *self.space.split_copies(config), rises=rises)
        self._add_extent(config, verdict, rises)
        self._withdraw_bounded_passes(name)
        return is_news

    def _needs_partial_pass(self, name: str, config: Configuration) -> bool:
        """Return whether to count a pass whose waits could not be followed. It marks the whole promise as partial.

        The search grows until something is too large, so it would otherwise end with such a pass for most promises.
        """
        notes = self.boundary_notes.get(name, {})
        if any(note.is_partial for note in notes.values()):
            return True
        is_asked_for = self._has_given_axes or self.space.has_at_most_one_fault(config)
        return is_asked_for and not self.is_held(name, config)

    def _add_extent(self, config: Configuration, verdict: Verdict, rises: float) -> None:
        """Record how far a pass is valid, or a verdict that a complete search has left to the boundary."""
        name, is_pass = verdict.property.name, verdict.outcome is Outcome.HOLDS
        if verdict.property.kind is PropertyKind.POSSIBLE and is_pass:
            return  # a witness is a run
        if not is_pass and config in self.held[name]:
            return  # the pass within a smaller bound stands
        notes = self.boundary_notes.setdefault(name, {})
        if verdict.rests_on_boundary:
            notes[config] = verdict
        elif is_pass:
            notes.pop(config, None)
        if is_pass or verdict.rests_on_boundary:
            self.bounding.set_level(name, config, rises)

    def _add_size(self, config: Configuration, result: CheckResult, rises: float) -> None:
        # The coverage within a smaller bound must not stand for the passes within a larger one.
        is_narrower = rises < self._complete_levels.get(config, 0)
        self.sizes[config] = max(self.sizes.get(config, 1), result.states * (2 if result.is_cut else 1))
        if result.is_cut and config not in self.complete:
            self.cut.add(config)
        else:
            self.cut.discard(config)
        if result.is_complete and not is_narrower:
            self.complete[config], self._complete_levels[config] = result.coverage, rises

    def _add_reads(self, parts_read: Mapping[str, frozenset[str]]) -> None:
        for name, parts in parts_read.items():
            if "left" in parts:
                self.reading_budgets.add(name)
            if "left" in parts or "messages" in parts:
                self.restarts_repair[name] = True

    def _may_need_less(self, name: str, config: Configuration) -> bool:
        """Return whether a goal that is reached with some faults is not known to be reached with fewer."""
        is_raised = config != self.space.default and self.space.has_default_parameters(config)
        return is_raised and not any(is_below(other, config) for other in self.held[name])

    def _add_occurrences(self, config: Configuration, coverage: Coverage) -> None:
        for axis, level in zip(self.axes, config, strict=True):
            if axis.is_fault and axis.name in coverage.struck and config == self.space.alone(axis, level):
                count = level if axis.name in coverage.exhausted else 1
                self.occurred_alone[axis.name] = max(count, self.occurred_alone.get(axis.name, 0))
        if "restarts" in self.occurred_alone:  # with fair restarts, crashes may never be checked alone
            self.occurred_alone.setdefault("crashes", 1)

    def lacks_implicit(self, result: CheckResult) -> bool:
        """Return whether a check ended before it had decided the implicit promises."""
        implicit = {name for name, prop in self.properties.items() if is_implicit(prop)}
        return result.stopped_by == StopReason.DECIDED and not implicit <= result.broken.keys()

    def add_difference(self, difference: str) -> None:
        """Record what an audit has found, if anything. After a difference, withdraw all results without a run."""
        self.difference = self.difference or difference
        if self.difference:
            self.complete.clear()
            self.reduced.clear()
            self.doubts.withdraw_passes()
            for name, prop in self.properties.items():
                if prop.kind is PropertyKind.POSSIBLE:
                    self.violations[name].clear()
                else:
                    self.held[name].clear()

    def add_violation(self, name: str, config: Configuration, violation: Verdict) -> bool:
        """Record a violation unless earlier results imply it; return whether it was recorded."""
        if self.is_implied(name, config, UNBOUNDED):
            return False
        if self.properties[name].kind is PropertyKind.POSSIBLE:
            self.unreached[name].add(config)
            config = self.space.with_default_copies(config)  # fewer copies do not reach it either
            self.unreached[name].add(config)
            if config != self.space.default or self.held[name]:
                return False
        elif is_unlimited(config):
            return False
        known = self.violations[name].get(config, violation)
        self.violations[name][config] = min(
            violation, known, key=lambda one: (one.length or 0, not one.is_shortest)
        )
        self._withdraw_bounded_passes(name)
        return True

    def _withdraw_bounded_passes(self, name: str) -> None:
        """Forget the passes within a bound that a violation beyond it contradicts, whichever was found first."""
        self.held[name] -= {
            held
            for held in self.held[name]
            if self.bounding.level(name, held) < UNBOUNDED
            if any(self._covers(name, held, violated) for violated in self.violations[name])
        }

    def add_failure(self, config: Configuration, failure: TaskFailure) -> None:
        """Record the error of a check. Raise it if it is a bug of the model: if no parameter was lowered.

        Unlimited faults may exceed all that a model was written for, so an error there is only reported.
        """
        if failure.is_undeclared:
            self.undeclared = failure.error
        elif failure.is_during_search:
            if not (self.space.is_lowered(config) or is_unlimited(config)):
                raise failure.error
            self.failures[config] = failure.error
        elif config == self.space.default:
            raise failure.error
        else:
            self.refusals[config] = failure.error

    def _add_properties(self, properties: Sequence[Property]) -> None:
        """Register promises. A model may make some of them only with certain parameters."""
        for prop in properties:
            if (name := prop.name) not in self.properties:
                self.properties[name] = prop
                self.violations[name], self.held[name], self.unreached[name] = {}, set(), set()
                self.restarts_repair[name] = restarts_repair(prop, names_used([prop]))

    def used_by_witness(self, name: str, config: Configuration) -> Configuration:
        """For a goal that was reached in a configuration, return that with only the faults which the run has."""
        counts = self._witness_faults.get((name, config))
        if counts is None or name in self.reading_budgets:
            return config
        levels = zip(self.axes, config, strict=True)
        used = tuple(counts.get(axis.name, 0) if axis.is_fault else level for axis, level in levels)
        # An unspent restart can matter: messages to a crashed node are dropped only while it may restart.
        return config if used in self.unreached[name] else used

    # Unconfirmed violations.

    def open_doubts(self, name: str) -> dict[Configuration, Verdict]:
        """Return the unconfirmed violations of a promise that no pass with more copies outweighs."""
        if self.properties[name].kind is PropertyKind.POSSIBLE:
            return {}  # a witness in any configuration decides a goal
        return {self.space.with_copies(*place): doubt for place, doubt in self.doubts.open(name).items()}

    def undoubted_passes(self, name: str) -> set[Configuration]:
        """Return the configurations in which a promise holds, except those that allow the faults of an open doubt."""
        doubted = list(map(self.space.with_default_copies, self.open_doubts(name)))
        return {
            held
            for held in self.held[name]
            if not any(self._covers(name, held, config) for config in doubted)
        }

    def rests_on_boundary(self, name: str) -> bool:
        """Return whether some result for a promise needs the boundary. A mere repetition with more copies does not."""
        noted = self.boundary_notes.get(name, {})
        independent = self.held[name] - noted.keys()
        return not all(
            any(self._covers(name, held, self.space.with_default_copies(config)) for held in independent)
            for config in noted
        )

    def unfollowed_promises(self, config: Configuration) -> set[str]:
        """Return the promises of progress that are undecided only because their waits were too many to follow."""
        return {
            name
            for name, notes in self.boundary_notes.items()
            if config in notes and config not in self.held[name]
            if notes[config].waits is Waits.UNFOLLOWED and self.properties[name].kind in REPAIRABLE
        }

    # Bugs.

    def needed(self, name: str, config: Configuration) -> tuple[Configuration, Verdict]:
        """For a violation in a configuration, return the configuration that its run needs, and the run there."""
        lowered = self.lowered.get((name, config))
        return (config, self.violations[name][config]) if lowered is None else lowered[:2]

    def is_bug(self, name: str, config: Configuration) -> bool:
        """Return whether the violation of a promise in a configuration needs no faults beyond the assumptions."""
        if self.properties[name].kind is PropertyKind.POSSIBLE and name not in self.reading_budgets:
            return True  # fewer faults do not reach the goal either
        faults = self.space.subject(self.needed(name, config)[0])[1]
        assumptions = fault_assumptions(self.check.system)
        if self.relies_on_restarts(name):
            assumptions = [one for one in assumptions if not is_about_dead_nodes(one, self.properties[name])]
        return faults is None or all(one.allows(name, faults) for one in assumptions)

    def _bugs(self) -> Iterator[tuple[str, Configuration]]:
        for name, violations in self.violations.items():
            yield from ((name, one) for one in violations if self.is_bug(name, one))

    @property
    def has_found_bug(self) -> bool:
        """Whether a promise is violated within the assumptions, and not known to hold with the default parameters."""
        for name, config in self._bugs():
            restored = self.space.restored(config)
            if restored == config or (restored in self.sizes and not self.is_held(name, restored)):
                return True
        return False

    def has_confirmed_bug(self, *, are_faults_tried: bool) -> bool:
        """Return whether a bug needs no lowered parameter, so that no later result can withdraw it.

        A ``possible`` promise that is never satisfied counts only after the faults were tried, as it may need one.
        """
        return any(
            not self.space.is_lowered(config)
            and (are_faults_tried or self.properties[name].kind is not PropertyKind.POSSIBLE)
            for name, config in self._bugs()
        )

    def may_need_fault(self, name: str) -> bool:
        """Return whether a ``possible`` promise is still undecided under some single fault."""
        excluded = ("crashes", "restarts") if self.undeclared is not None else ()
        axes = [axis for axis in self.axes if axis.is_fault and axis.name not in excluded]
        singles = (self.space.alone(axis, min(axis.usual + 1, len(axis.values) - 1)) for axis in axes)
        return not all(self.is_implied(name, config) for config in singles)

    @property
    def has_confirmed_run(self) -> bool:
        """Whether some violation has a run, and no later result can withdraw one.

        That can happen to a goal that is not reached yet, and to a run that needs a lowered parameter.
        """
        found = [item for violations in self.violations.values() for item in violations.items()]
        return bool(found) and not any(
            violation.path is None or self.space.is_lowered(config) for config, violation in found
        )

    # Implications.

    def open_promises(self, config: Configuration, rises: float = 0) -> set[str]:
        """Return the names of the promises that a configuration should be checked for, at some level of the bound."""
        names = set(self.properties)
        if self.is_timed:
            names = {name for name in names if self.properties[name].kind in DECIDED_BY_ZONES}
        return {name for name in names if not self.is_implied(name, config, rises)}

    def relies_on_restarts(self, name: str) -> bool:
        """Return whether a promise is checked only with a restart for each crash, as when restarts are fair.

        With fewer, the budget would keep a node down, which the model excludes. Safety promises need no such rule:
        their counterexamples are finite, and the node can restart afterwards.
        """
        prop = self.properties[name]
        may_use_restarts = prop.kind in REPAIRABLE and prop.repairs
        is_assumed = (self._are_restarts_fair or prop.awaits_restarts) and not self._keeps_nodes_down
        return is_assumed and self.space.allows_all_restarts and may_use_restarts

    def deciding_configuration(self, name: str, config: Configuration) -> Configuration:
        """Return the configuration whose check decides a promise in a given one; see ``relies_on_restarts``."""
        return self.space.with_all_restarts(config) if self.relies_on_restarts(name) else config

    def is_implied(self, name: str, config: Configuration, rises: float = 0) -> bool:
        """Return whether the results so far make it unnecessary to check a promise in a configuration."""
        kind, space = self.properties[name].kind, self.space
        if self.deciding_configuration(name, config) != config:
            return True
        if name == NO_HANDLER_FAILS.name and not (
            self._has_given_axes or space.is_within_assumptions(name, config)
        ):
            return True  # an assert may rely on the assumptions, unless the caller asks for more faults
        is_noted = config in self.boundary_notes.get(name, ()) and config not in self.cut
        level = self.bounding.level(name, config)
        has_fewer_waits = is_noted and 0 < rises < level and name in self.unfollowed_promises(config)
        if is_noted and level >= rises and not has_fewer_waits:
            return True  # that search was complete, even if it left the promise undecided
        if rises < UNBOUNDED and self.has_stalled(name, config):
            return True  # following runs beyond the bound is slow, and only one stall is reported
        if name in self.reading_budgets and is_unlimited(config):
            return True  # without a limit, it sees a budget that no number leaves
        if kind is PropertyKind.POSSIBLE:  # larger budgets only add reachable states
            if not rises and config in self.complete and self.bounding.is_endless(config):
                return True  # it was not reached within the bound
            if config == space.default:
                return config in self.held[name] or config in self.unreached[name]
            is_unreached = any(self.includes(name, other, config) for other in self.unreached[name])
            reached = self.held[name]  # once it is reached, only the fewest faults are still of interest
            is_smaller = any(is_below(config, other) for other in reached) and not is_unlimited(config)
            is_open = not reached or (is_smaller and self._may_need_less(name, config))
            return is_unreached or not is_open or not space.has_default_parameters(config)
        if kind in REPAIRABLE and space.has_fewer_nodes(config):
            return True  # fewer nodes tolerate fewer faults: one of two acceptors is no majority
        repairs = self.restarts_repair[name]
        restarts = space.level("restarts", config) if repairs else 0
        is_searched = config in self.sizes and config not in self.cut
        return any(
            self.includes(name, config, violated)
            and (violated != config or is_searched or violation.is_shortest)
            and restarts <= space.level("restarts", violated)
            and (space.is_lowered(config) or not space.is_lowered(violated))
            for violated, violation in self.violations[name].items()
        ) or self.is_held(name, config, rises)

    def has_stalled(self, name: str, config: Configuration) -> bool:
        """Return whether a configuration needs a bound, and a run without progress is known with no more faults."""
        space = self.space
        for stalled, doubt in self.open_doubts(name).items() if self.bounding.is_endless(config) else ():
            if needs_copies(doubt) or space.is_lowered(stalled):
                continue
            is_repairable = space.level("crashes", stalled) or LastingFaults.of(
                self.check.system, doubt.loop_states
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

    def breaks_beyond_bound(self, config: Configuration) -> bool:
        """Return whether a counterexample in a configuration leaves the present bound."""
        bounding = self.bounding
        if not bounding.parts:
            return False
        paths = [found[config].path for found in self.violations.values() if config in found]
        parts = parts_of(self.check_at(config).system)
        return any(bounding.around(path, parts) != bounding.bound(bounding.rises) for path in paths if path)

    def is_broken(self, name: str, config: Configuration) -> bool:
        """Return whether a promise is known to be violated in a configuration or below it, at no lowered size."""
        space, config = self.space, self.deciding_configuration(name, config)
        restarts = space.level("restarts", config) if self.restarts_repair[name] else 0
        return any(
            self.includes(name, config, violated)
            and not space.is_lowered(violated)
            and restarts <= space.level("restarts", violated)
            for violated in self.violations[name]
        )

    def is_held(self, name: str, config: Configuration, rises: float = 0) -> bool:
        """Return whether a promise is known to hold in a configuration, from a check there or under more faults."""
        if self.properties[name].kind is PropertyKind.POSSIBLE:
            return config in self.held[name]
        return any(
            self._covers(name, held, config) and self.bounding.level(name, held) >= rises
            for held in self.held[name]
        )

    def bounded_passes(self) -> dict[Configuration, float]:
        """Return the level of each pass within a bound that no other pass covers at a higher level."""
        levels: dict[Configuration, float] = {}
        for name in self.properties if self.bounding.parts else ():
            for config in self.undoubted_passes(name):
                rises = self.bounding.level(name, config)
                if rises < UNBOUNDED and not self.is_held(name, config, rises + 1):
                    levels[config] = min(rises, levels.get(config, rises))
        return levels

    @property
    def stated_level(self) -> float:
        """The level within which all passes are valid. One at a lower level is covered by another."""
        return min(self.bounded_passes().values(), default=UNBOUNDED)

    @property
    def stated_bound(self) -> Bound:
        """The bound of that level."""
        return self.bounding.bound(self.stated_level)

    def _covers(self, name: str, held: Configuration, config: Configuration) -> bool:
        """Return whether a promise that holds in one configuration must hold in another."""
        space, repairs = self.space, self.restarts_repair[name]
        crashes, restarts = space.level("crashes", config), space.level("restarts", config)
        return (
            self.includes(name, held, config)
            and not (repairs and min(space.level("restarts", held), crashes) > restarts)
            and space.is_same_model(config, held)
        )

    def includes(self, name: str, larger: Configuration, smaller: Configuration) -> bool:
        """Return whether a promise sees in one configuration all runs that it sees in another."""
        if name in self.reading_budgets and self.space.subject(larger)[1] != self.space.subject(smaller)[1]:
            return False
        if not is_below(smaller, larger):
            return False
        # Narrowing can remove the steps that a run needs to finish.
        is_widened = self.space.is_narrowed(smaller) and not self.space.is_narrowed(larger)
        return not (is_widened and self.properties[name].kind in REPAIRABLE)

    def cannot_strike(self, kind: str, config: Configuration) -> bool:
        """Return whether a fault is known to affect no message in the states of a configuration."""
        coverage = self.complete.get(config)
        if kind not in MESSAGE_FAULTS or coverage is None:
            return False
        return self.coverage.cannot_strike(kind, coverage, self.space.parameters_of(config))

    def adds_only_impossible_fault(
        self, config: Configuration, properties: Sequence[Property], rises: float
    ) -> bool:
        """Return whether the promises hold in a configuration that lacks only a fault which cannot occur there.

        That must be known up to the level ``rises``, because the first message may be sent beyond a lower one.
        """
        if self._complete_levels.get(config, UNBOUNDED) < rises < UNBOUNDED:
            return False  # its own pass would keep the report at the lower level
        if any(prop.name in self.reading_budgets for prop in properties):
            return False
        without = [
            (axis.name, moved(config, d, axis.usual - config[d]))
            for d, axis in enumerate(self.axes)
            if axis.is_fault and axis.usual < config[d] < ANY
        ]
        return any(
            self.cannot_strike(kind, lower)
            and all(lower in self.held[prop.name] for prop in properties)
            and all(self.bounding.level(prop.name, lower) >= rises for prop in properties)
            for kind, lower in without
        )

    def unused_faults(self, config: Configuration) -> set[str]:
        """Return the raised faults that never occurred in the complete check of a configuration."""
        coverage = self.complete.get(config)
        levels = zip(self.axes, config, strict=True)
        kinds = {axis.name for axis, level in levels if axis.is_fault and level > axis.usual}
        return set() if coverage is None else kinds.difference(coverage.struck)

    def raise_had_no_effect(self, config: Configuration) -> bool:
        """Return whether one raised level added no states, so that the successors are reached without it."""
        if config not in self.complete or self._complete_levels[config] < UNBOUNDED:
            return False
        return bool(self.unused_faults(config)) or any(
            level > (axis.usual if axis.kind != "wider" else axis.least)
            and moved(config, d, -1) in self.complete
            and self.sizes[moved(config, d, -1)] == self.sizes[config]
            for d, (axis, level) in enumerate(zip(self.axes, config, strict=True))
        )

    def may_withhold(self, config: Configuration) -> bool:
        """Return whether a copy was withheld with the parameters and the bound of a configuration, under any faults.

        A single result says no more: it includes the earlier checks on the same tables, which depend on the worker.
        """
        return self.space.parameters_of(config) in self.withheld

    def has_many_states(self, config: Configuration) -> bool:
        """Return whether a configuration is known to be so large that symmetry or a symbolic search may pay off."""
        return max(self.sizes.get(config, 0), self.sizes.get(self.space.default, 0)) >= MANY_STATES
