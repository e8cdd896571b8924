"""The results of the checks of an automatic search, and the order in which configurations include each other."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from attrs import evolve

from everyway.explorer.automatic.frontier.checks.coverage import Coverage, TotalCoverage
from everyway.explorer.automatic.frontier.checks.tasks import CheckTemplate
from everyway.explorer.automatic.frontier.space.axes import Axis, axes_of, with_copies_axis
from everyway.explorer.automatic.frontier.space.configurations import (
    Configuration,
    ConfigurationSpace,
    is_below,
)
from everyway.explorer.automatic.frontier.space.inference import REPAIRABLE, restarts_repair
from everyway.explorer.check import Check
from everyway.explorer.conclusion.doubts import Doubts
from everyway.explorer.verdict import Verdict, WorstCase
from everyway.invariants.machinery.promise_code import names_used
from everyway.invariants.machinery.property import Property
from everyway.language import EverywayError, Faults, Model, System
from everyway.language.arguments import with_parameters
from everyway.language.fairness import Strength

from .bounding import Bounding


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
        self.has_given_axes = axes is not None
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
        self.timed_obstacles: dict[tuple[str, Configuration], str] = {}
        """Why a check with durations has left a promise undecided."""
        self.unconfirmed_progress: dict[str, str] = {}
        """For each promise, why the latest search after the last fault has not confirmed it."""
        self.boundary_notes: dict[str, dict[Configuration, Verdict]] = {}
        """For each promise, its verdicts that rest on the boundary."""
        self.shrunk: list[Verdict] = []
        """The violations that need not be shrunk again."""
        self.remarks: dict[tuple[str, Configuration], str] = {}
        """For a promise and a configuration with a shrunk violation: the sizes below the defaults that allow it too."""
        self.held: dict[str, set[Configuration]] = {}
        """For each promise, the configurations in which it holds in all states."""
        self.worst_cases: dict[tuple[str, Configuration], WorstCase] = {}
        """For a promise with a deadline and a configuration in which it holds: its longest wait."""
        self.complete: dict[Configuration, Coverage | None] = {}
        """The configurations that were searched completely, with their coverage if it is known."""
        self.complete_levels: dict[Configuration, float] = {}
        self.reduced: dict[Configuration, frozenset[str]] = {}
        """The configurations in which the reduced search has shown that some promises hold, with their names."""
        self.coverage = TotalCoverage()
        self.sizes: dict[Configuration, int] = {}
        """The number of states of each checked configuration; an estimate if it is in ``cut``."""
        self.cut: set[Configuration] = set()
        """The configurations of which only a sample was searched."""
        self.withheld: set[Configuration] = set()
        """The ``parameters_of`` each configuration in which a search has reached the bound on copies."""
        self.doubts = Doubts(self.covers)
        """The unconfirmed results. A setting is a configuration with the default copies, and a bound is a level."""
        self.bounding = Bounding()
        self.difference = ""
        """How a check differed from the reference semantics, if an audit found that. Nothing holds after that."""
        self.unreached: dict[str, set[Configuration]] = {}
        """For each ``possible`` promise, the configurations in which no state satisfies it."""
        self.witness_faults: dict[tuple[str, Configuration], Mapping[str, int]] = {}
        """For a ``possible`` promise and a configuration in which it was reached: the faults of that run."""
        self.occurred_alone: dict[str, int] = {}
        """For each kind of fault that occurs without any other: the most that one run is known to have."""
        self.restarts_repair: dict[str, bool] = {}
        """For each promise, whether more restarts may remove a violation."""
        self.reading_budgets: set[str] = set()
        """The promises that have read how many faults are left. No result of theirs follows from another."""
        self.time_mode = self.check.time_mode
        self.add_properties(self.check.properties)

    def template_at(self, config: Configuration) -> CheckTemplate:
        """Return the template with the settings of a configuration that are neither parameters nor faults."""
        return self.template.with_options(copies=self.space.copies(config))

    def check_at(self, config: Configuration) -> Check:
        """Return the single check of a configuration."""
        parameters, faults = self.space.subject(config)
        check = self.template_at(config).check(with_parameters(self.model, parameters), faults)
        if isinstance(check.system, System) and isinstance(self.check.system, System):
            check.system.reuse_polls(self.check.system)
        return check

    def add_properties(self, properties: Sequence[Property]) -> None:
        """Register promises. A model may make some of them only with certain parameters."""
        for prop in properties:
            if (name := prop.name) not in self.properties:
                self.properties[name] = prop
                self.violations[name], self.held[name], self.unreached[name] = {}, set(), set()
                self.restarts_repair[name] = restarts_repair(prop, names_used([prop]))

    def covers(self, name: str, held: Configuration, config: Configuration) -> bool:
        """Return whether a promise that holds in one configuration must hold in another."""
        if not self.includes(name, held, config):
            return False
        space, repairs = self.space, self.restarts_repair[name]
        crashes, restarts = space.level("crashes", config), space.level("restarts", config)
        lacks_restarts = repairs and min(space.level("restarts", held), crashes) > restarts
        return not lacks_restarts and space.is_same_model(config, held)

    def includes(self, name: str, larger: Configuration, smaller: Configuration) -> bool:
        """Return whether a promise sees in one configuration all runs that it sees in another."""
        if name in self.reading_budgets and self.space.subject(larger)[1] != self.space.subject(smaller)[1]:
            return False
        if not is_below(smaller, larger):
            return False
        # Narrowing can remove the steps that a run needs to finish.
        is_widened = self.space.is_narrowed(smaller) and not self.space.is_narrowed(larger)
        return not (is_widened and self.properties[name].kind in REPAIRABLE)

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
