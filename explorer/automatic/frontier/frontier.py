"""The result of an automatic search: for each promise, the fewest faults that break it and the most it survives."""

import builtins
import math
from collections.abc import Mapping
from enum import StrEnum
from typing import Any

from attrs import evolve, field, frozen

from everyway.explorer.check import Check
from everyway.explorer.conclusion.assumptions import EXEMPT_NODES, all_assumptions
from everyway.explorer.conclusion.rules import fails_strict
from everyway.explorer.growth.parts import Growth
from everyway.explorer.mistakes.vacuity import FAIR_REPAIRS, SEARCH_BOUNDED
from everyway.explorer.verdict import EARLY_HEAL, EarlyHeal, Outcome, Verdict, Waits, WorstCase
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.language import Faults
from everyway.language.faults import FAULTS, Scope
from everyway.language.finding import Finding, assumption
from everyway.language.semantics.bound import NO_BOUND, Bound
from everyway.language.semantics.time_mode import TimeMode
from everyway.language.transition_system import TransitionSystem, fault_assumptions
from everyway.support.naming import counted
from everyway.support.printable import printable
lazy from everyway.explorer.check import find_property

from .space.axes import ANY
from .space.budgets import Survival, is_within, only
from .space.inference import REPAIRABLE, REPAIRED_FAULTS


class Ending(StrEnum):
    """Why an automatic search ended."""

    DONE = "done"
    """No planned check was left."""
    BUG = "bug"
    MAX_WORK = "max_work"
    MAX_SECONDS = "max_seconds"
    MAX_MEMORY = "max_memory"
    """No planned check was left, but the memory limit had ended some."""
    SLOW_MODEL = "slow_model"
    """A safety limit ended it before the work budget was used, so the result depends on the machine."""
    INTERRUPT = "interrupt"
    AUDIT = "audit"
    """An audit found a difference from the reference semantics."""


def counted_faults(count: int, kind: str) -> str:
    """Return a number of faults in words, e.g. "2 premature timeouts"."""
    if count == ANY:
        return f"any number of {plural(kind)}"
    return counted(count, FAULTS[kind].singular, plural(kind))


def plural(kind: str) -> str:
    """Return the plural name of a kind of fault."""
    return FAULTS[kind].plural


def is_assumed_possible(system: TransitionSystem, promise: str, faults: Mapping[str, Any]) -> bool:
    """Return whether a promise must hold under some fault budgets, because the model does not assume them away."""
    return all(assumption.allows(promise, Faults(**faults)) for assumption in fault_assumptions(system))


@frozen
class Combination:
    """Fault budgets and parameter values. Other parameters have their defaults, and no other faults occur."""

    faults: Mapping[str, int]
    """The budget of each kind of fault."""
    parameters: Mapping[str, Any] = field(factory=dict)
    copies: int | None = None
    """The bound on the copies of a message, if the search has raised it."""
    unused_restarts: int = field(default=0, eq=False, repr=False, kw_only=True)
    """For a run: how many nodes of ``Protocol.may_stay_down`` do stay down, although the budget has their restarts."""

    @property
    def size(self) -> int:
        """The number of faults plus the number of changed parameters."""
        return sum(self.faults.values()) + len(self.parameters)

    @property
    def fault_count(self) -> int:
        """The number of faults, in which a crash with restart counts as one."""
        return sum(count for kind, count in self.faults.items() if kind != "restarts")

    def __str__(self) -> str:
        faults = [counted_faults(count, kind) for kind, count in self.faults.items()]
        return self._with_parameters(faults or ["nothing failing"])

    def describe(self, staying_down: str = "") -> str:
        """Return a description in which a crash with restart counts as one fault.

        Args:
            staying_down: the text after the number of crashes without restart, such as " without restart".

        >>> Combination({"crashes": 2, "restarts": 1}).describe()
        '1 crash + 1 crash with restart'
        """
        restarted = min(self.faults.get("restarts", 0), self.faults.get("crashes", 0))
        restarted = max(restarted - self.unused_restarts, 0)
        parts = []
        for kind, count in self.faults.items():
            if kind == "crashes":
                if count > restarted:
                    parts.append(counted_faults(count - restarted, kind) + staying_down)
                parts += [f"{counted_faults(restarted, kind)} with restart"] * (restarted > 0)
            elif kind != "restarts":
                parts.append(counted_faults(count, kind))
        return self._with_parameters(parts or ["no faults"])

    def _with_parameters(self, faults: list[str]) -> str:
        values = [
            f"{name.lstrip('_').replace('_', ' ')} = {value}" for name, value in self.parameters.items()
        ]
        if self.copies is not None:
            values.append(f"{self.copies} copies of a retry")
        parameters = ", ".join(values)
        return f"{' + '.join(faults)}{f' ({parameters})' if parameters else ''}"


@frozen
class Break:
    """A minimal combination of faults and parameters that breaks a promise, with its counterexample."""

    combination: Combination
    check: Check
    """The single check that reproduces it."""
    verdict: Verdict
    """The counterexample; ``is_shortest`` says whether it is known to be a shortest one."""
    is_mistake: bool
    """True for a bug. False for a known limit, which needs faults that the protocol's assumptions exclude."""
    case: list[Any] = field(factory=list, init=False, eq=False, repr=False)
    """The cache of ``case_of``: empty, or the case."""

    def __repr__(self) -> str:
        return printable(f"<{self.verdict.property.name} broken with {self.combination.describe()}>")

    @property
    def length(self) -> int:
        """The number of steps of the counterexample."""
        return self.verdict.length or 0

    @property
    def order(self) -> tuple[int, int, int]:
        """A sort key: the fewest faults come first, then the fewest other changes, then the fewest steps."""
        return self.combination.fault_count, self.combination.size, self.length

    def is_same_case(self, other: Break) -> bool:
        """Return whether another break is of the same promise and combination. Its run may differ."""
        return (
            self.verdict.property.name == other.verdict.property.name
            and self.combination == other.combination
        )


@frozen
class Size:
    """A value of one parameter above its default, with the faults under which a promise is known to hold there."""

    parameter: str
    value: Any
    single: tuple[str, ...]
    """The kinds of which it survives at least one fault."""
    is_unlimited: bool
    """Whether it survives any number of all faults together."""

    def includes(self, other: Size) -> bool:
        """Return whether this is about the same parameter, and about at least the same faults."""
        has_faults = set(other.single) <= set(self.single) and other.is_unlimited <= self.is_unlimited
        return self.parameter == other.parameter and has_faults


@frozen
class WiderBound:
    """The part of a promise's row that is decided beyond the bound of the report."""

    bound: Bound
    survives: Mapping[str, int]
    """For each kind of fault that is decided within that bound: the most that the promise survives, or ``ANY``."""


@frozen
class Standing:
    """The result for one promise."""

    property: Property
    outcome: Outcome
    """``violated`` if there is a bug. ``holds`` if it holds without faults, and is decided under one fault of each kind
    that the model does not assume away. Otherwise ``unknown``."""
    breaks: tuple[Break, ...]
    """The minimal combinations that break it: bugs first, then by size and length."""
    survived: tuple[Combination, ...]
    """The largest fault budgets under which it holds with the default parameters, counting only faults that occurred.

    A liveness property may need exactly these restarts; see ``budgets``.
    """
    any_of: tuple[int, tuple[str, ...]]
    """A number n and kinds of faults: it holds under every combination of n of these faults, with any restarts."""
    budgets: Survival = field(factory=Survival, repr=False)
    """Answers for any fault budgets whether the promise is known to hold under them."""
    needs: Combination | None = None
    """For a ``possible`` promise that was satisfied only with faults: the fewest that are known to suffice."""
    broken_despite_restarts: tuple[int, bool] | None = None
    """The fewest crashes that break it although each node may restart, and whether that is a bug. ``breaks`` omits this
    if as many crashes without restart break it too."""
    unreached: Mapping[str, int] = field(factory=dict)
    """For a ``possible`` promise that was never satisfied: the most faults of each kind under which that is known."""
    sizes: tuple[Size, ...] = ()
    """The larger sizes in which it holds, each parameter alone. One is left out if the next covers the same faults."""
    relies_on_restarts: bool = False
    """Whether each crash comes with a restart for this promise, as when the model declares restarts to be fair."""
    why: str = ""
    """Why it is undecided; empty if its searches have only met a limit."""
    boundary_note: str = field(default="", kw_only=True)
    """How the result rests on runs that leave the bound or ``within_boundary``; empty if it does not."""
    waits: Waits = field(default=Waits.ENDED, kw_only=True)
    """The worst that its checks have found about the waits that leave the bound."""
    unconfirmed: Break | None = field(default=None, kw_only=True)
    """If it is undecided: a run that has stalled, or may exist only because a copy of a message was withheld.
    The run of a starved timer is also given if only one kind of fault is undecided because of it."""
    with_repairs: Standing | None = field(default=None, kw_only=True)
    """If it fails while a node stays down or a partition lasts: its result when restarts and heals are fair."""
    despite_repairs: Break | None = field(default=None, kw_only=True)
    """If it fails while a node stays down or a partition lasts: the smallest violation that a repair does not avoid."""
    further_stall: Break | None = field(default=None, kw_only=True)
    """If it is violated: a run without progress in which no node stays down, and no partition lasts."""
    stalls: Mapping[str, int] = field(factory=dict, kw_only=True)
    """For each kind of fault alone: the fewest after which a run has made no progress far beyond the bound."""
    wider: WiderBound | None = field(default=None, kw_only=True)
    """If a large cell has lowered the bound of the report: what is known within the bound of the other cells."""
    doubts: tuple[tuple[Combination, str], ...] = field(default=(), kw_only=True)
    """Why progress beyond the bound is uncertain: each reason, with the fewest faults under which it applies."""
    early_heal: EarlyHeal | None = field(default=None, kw_only=True)
    """Set if some of its passes assume that partitions heal within a bound."""
    worst_case: WorstCase | None = field(default=None, kw_only=True)
    """For a promise with ``within=``: its longest wait under the faults that it survives, with default parameters."""
    is_open: bool = field(default=False, kw_only=True)
    """Whether it holds without faults, and is undecided only under some fault, or beyond the bound."""
    may_stay_down: frozenset[str] = field(default=frozenset(), kw_only=True)
    """If it ``relies_on_restarts``: the nodes that need not restart all the same (``Protocol.may_stay_down``)."""
    is_withheld: bool = field(default=False, kw_only=True)
    """Whether it is undecided only because of a finding, which ``why`` repeats."""

    def __bool__(self) -> bool:
        return self.outcome is Outcome.HOLDS

    def __repr__(self) -> str:
        limit = ", with a known limit" if self.outcome is Outcome.HOLDS and self.known_limits else ""
        return printable(f"<{self.property.name} {self.outcome.value}{limit}>")

    @builtins.property
    def known_limits(self) -> tuple[Break, ...]:
        """The breaks outside the protocol's assumptions, those with the fewest faults and steps first."""
        return tuple(one for one in self.breaks if not one.is_mistake)

    @builtins.property
    def holds_without_faults(self) -> bool:
        """Whether no bug was found, and it held in all states of the first check."""
        return self.outcome is Outcome.HOLDS or self.is_open

    @builtins.property
    def is_partial(self) -> bool:
        """Whether it holds within the bound, but some waits that leave the bound could not be followed."""
        return self.holds_without_faults and self.waits > Waits.LEVEL

    @builtins.property
    def stall_despite_repairs(self) -> Break | None:
        """A run without progress that fair restarts and heals do not avoid, if they were tried."""
        if self.with_repairs is not None and self.further_stall is not None:
            return self.further_stall
        found = None if self.with_repairs is None else self.with_repairs.unconfirmed
        return found if found is not None and found.verdict.waits is Waits.GROWING else None

    def is_despite_repairs(self, found: Break) -> bool:
        """Return whether a violation or a stall is one that restarts and heals do not avoid."""
        return found is self.despite_repairs or found is self.stall_despite_repairs

    def deciding(self, kind: str) -> Standing:
        """Return the result that a table shows for a kind of fault. In "crash + restart", the node does restart."""
        repaired = self.with_repairs
        if repaired is None or kind == "crashes":
            return self
        if self._fails_under(kind):
            return repaired if kind == "restarts" else self
        # A run with repairs is a run without fair ones too, but a pass with them may need them.
        claims_more = kind in REPAIRED_FAULTS and repaired.most_survived(kind) > self.most_survived(kind)
        return repaired if repaired._fails_under(kind) and not claims_more else self

    def _fails_under(self, kind: str) -> bool:
        return kind in self.stalls or bool(self.violations_under(kind, ANY))

    def most_survived(self, kind: str) -> int:
        """Return how many faults of one kind alone it survives: ``ANY``, or 0 if not even one is known."""
        if self.deciding_kind(kind) != kind:
            return 0  # no node stayed down
        # A kind that occurs only together with others changes nothing alone.
        return ANY if self.budgets.holds(only(kind, ANY)) else self.budgets.most(kind)

    def breaks_under(self, kind: str, count: int) -> list[Break]:
        """Return the ``breaks`` that need at most some faults of one kind, and the default parameters."""
        kind = self.deciding_kind(kind)

        def applies(found: Break) -> bool:
            faults = found.combination.faults
            # Where restarts repair, a run that lacked one says nothing about a budget that has it.
            lacks_restart = faults.get("restarts", 0) < faults.get("crashes", 0)
            is_repaired = self.budgets.restarts_repair and kind == "restarts" and lacks_restart
            return not (found.combination.parameters or is_repaired) and is_within(faults, only(kind, count))

        return list(filter(applies, self.breaks))

    def violations_under(self, kind: str, count: int) -> list[tuple[int, bool]]:
        """Return the violations with at most some faults of one kind: how many each needs, and whether it is a bug."""
        kind = self.deciding_kind(kind)
        found = [(run.combination.fault_count, run.is_mistake) for run in self.breaks_under(kind, count)]
        despite = self.broken_despite_restarts
        return [*found, despite] if kind == "restarts" and despite and despite[0] <= count else found

    def is_decided_under(self, kind: str) -> bool:
        """Return whether it is known to survive one fault of a kind, or to be broken by some."""
        return bool(self.most_survived(self.deciding_kind(kind)) or self.violations_under(kind, ANY))

    def is_one_fault_decided(self, kind: str) -> bool:
        """Return whether it is known to survive one fault of a kind, or to be broken by one."""
        return bool(self.most_survived(self.deciding_kind(kind)) or self.violations_under(kind, 1))

    def deciding_kind(self, kind: str) -> str:
        """Return the kind of fault whose result stands for another: restarts for crashes, if it relies on them."""
        return "restarts" if kind == "crashes" and self.relies_on_restarts else kind


@frozen
class Frontier:
    """The result of an automatic search."""

    check: Check
    """The check with the default parameters, the given fault budgets, and any bound that the search has chosen."""
    standings: tuple[Standing, ...]
    """One for each promise."""
    checks: int
    """The number of checks that ran."""
    states: int
    """The total number of states that they visited."""
    seconds: float
    is_done: bool
    """Whether the search reached the end of its plan. A larger budget may still decide more."""
    is_interrupted: bool
    kinds: tuple[str, ...]
    """The kinds of faults that apply to the model."""
    grown: Mapping[str, Any]
    """The largest value of each parameter, raised alone and without faults, for which all promises hold."""
    notices: tuple[str, ...] = ()
    """What could not be tried and why, and what never happened: the texts of the notices among ``findings``."""
    findings: tuple[Finding, ...] = ()
    """The notices and assumptions of all checks together."""
    impossible: Mapping[str, str] = field(factory=dict)
    """The kinds of faults that were allowed but never occurred, each with the reason."""
    covered: tuple[Combination, ...] = ()
    """The largest combinations in which every promise is decided: each parameter and fault alone, then mixed."""
    not_covered: tuple[Combination, ...] = ()
    """The smallest combinations for which a promise is not decided, in the same order."""
    is_out_of_memory: bool = False
    """Whether the memory limit ended a check."""
    max_memory: int | None = field(default=None, kw_only=True, eq=False)
    """The memory limit of each process in bytes, if one was given or derived for the workers."""
    deadline: float = field(default=math.inf, kw_only=True, eq=False, repr=False)
    """When the time limit of the search ends, by ``time.monotonic()``; infinite if there is none."""
    is_strict: bool = False
    """Whether a notice is a failure."""
    stuck_call: str = ""
    """Says which function of the model did not return before the time limit; empty if all did."""
    ended_by: Ending | None = None
    """Why the search ended; None in a preview of a running search."""
    work: float = 0.0
    """The work that was done, in the units of the work budget."""
    is_reducible: bool = False
    """Whether its checks could remove dead messages."""
    growth: Growth | None = None
    """If a promise is not decided even without faults: the part of the state that kept growing."""
    undecided_reasons: Mapping[str, str] = field(factory=dict)
    """For each kind of fault of which not even one is decided for some promise: why not."""
    too_wide_bound: Bound = field(default=NO_BOUND, kw_only=True)
    """If no search without faults has finished: the smallest bound that was tried."""
    smallest_bound: Bound = field(default=NO_BOUND, kw_only=True)
    """The lowest bound that may give a pass where the states grow without end, even if no pass rests on it."""
    repair_work: float = field(default=0.0, kw_only=True)
    """The work of the searches with fair restarts and heals, which is not part of ``work``."""
    code_work: float = field(default=0.0, kw_only=True)
    """The part of ``work`` that went into new steps of production code."""
    has_mixed_faults: bool = field(default=False, kw_only=True)
    """Whether some search, complete or not, has combined several kinds of faults."""
    skipped_faults: tuple[str, ...] = field(default=(), kw_only=True)
    """The kinds of faults that apply, but that no search has tried because a limit came first."""
    has_tried_cut: bool = field(default=False, kw_only=True)
    """Whether a further search has checked safety under one cut. The table then has no column for cuts."""
    is_quick: bool = field(default=False, kw_only=True)
    """Whether the plan was cut down to the table and a short search for deep bugs."""
    journal_problem: str = field(default="", kw_only=True)
    """Why results could not be stored or read again; empty if they could. It is the last of the ``notices``."""

    def __bool__(self) -> bool:
        return self.outcome is Outcome.HOLDS

    def __repr__(self) -> str:
        return printable(f"<{self.check.system}: {', '.join(map(repr, self.standings))}>")

    @property
    def occurring(self) -> list[str]:
        """The kinds of faults that were tried and can occur."""
        return [kind for kind in self.kinds if kind not in self.impossible]

    @property
    def not_tried(self) -> tuple[str, ...]:
        """The kinds of faults that were left out, because they are tried only on request."""
        on_request = [kind.name for kind in FAULTS.values() if kind.is_on_request]
        if self.check.time_mode is not TimeMode.DURATIONS:  # a request for pauses would be refused
            on_request.remove("pauses")
        has_progress = any(standing.property.kind in REPAIRABLE for standing in self.standings)
        tried = (*self.kinds, *(["cuts"] if self.has_tried_cut and not has_progress else []))
        return tuple(kind for kind in on_request if self.kinds and kind not in tried)

    @property
    def scope(self) -> Scope:
        """The default sizes, the exempt nodes, and the faults under which some promise that holds is not decided."""
        undecided = {kind for standing in self.standings for kind in self.scope_of(standing).undecided}
        return evolve(self.check.scope, undecided=tuple(kind for kind in self.kinds if kind in undecided))

    def scope_of(self, standing: Standing) -> Scope:
        """Return the scope of one promise. Faults that the protocol assumes away do not count as undecided."""
        system, prop = self.check.system, standing.property
        if not standing.holds_without_faults or prop.kind is PropertyKind.POSSIBLE:
            return self.check.scope
        undecided = [
            kind
            for kind in self.kinds
            if kind not in self.impossible and not standing.deciding(kind).is_one_fault_decided(kind)
            if is_assumed_possible(system, prop.name, only(kind, 1))
        ]
        return evolve(self.check.scope, undecided=tuple(undecided))

    @property
    def open_cells(self) -> dict[str, list[str]]:
        """For each kind of fault, the promises that a pass needs decided under one such fault, and that are not."""
        cells: dict[str, list[str]] = {}
        for standing in self.standings:
            for kind in dict.fromkeys(map(standing.deciding_kind, self.scope_of(standing).undecided)):
                cells.setdefault(kind, []).append(standing.property.name)
        return cells

    def with_open_promises(self) -> Frontier:
        """Return this result, in which no promise holds that is undecided under faults which it must survive."""

        def is_open(standing: Standing) -> bool:
            doubted = [combination.faults for combination, _ in standing.doubts if standing.is_partial]
            return standing.outcome is Outcome.HOLDS and (
                bool(self.scope_of(standing).undecided)
                or any(is_assumed_possible(self.check.system, standing.property.name, one) for one in doubted)
            )

        standings = tuple(
            evolve(one, outcome=Outcome.UNKNOWN, is_open=True) if is_open(one) else one
            for one in self.standings
        )
        return evolve(self, standings=standings)

    @property
    def assumptions(self) -> tuple[str, ...]:
        """Everything that the results assume: the rules of the settings, and then what the checks have found."""
        return tuple(one.text for one in self.assumed_findings())

    def assumed_findings(self) -> tuple[Finding, ...]:
        """Return the ``assumptions`` as findings. A limit on when a partition heals replaces the rule that it does."""
        repaired = [one.with_repairs for one in self.standings if one.with_repairs is not None]
        heals = [str(one.early_heal) for one in (*self.standings, *repaired) if one.early_heal]
        found = [
            one
            for one in self.findings
            if one.code != EARLY_HEAL and not (heals and (one.code, one.subject) == (FAIR_REPAIRS, "heals"))
        ]
        found += (assumption(EARLY_HEAL, text) for text in heals)
        found += (assumption(EXEMPT_NODES, text) for text in self.scope.exemptions(self.occurring))
        return all_assumptions(self.check, found)

    @property
    def bound(self) -> Bound:
        """The limits on growing parts within which the promises were checked; false if no pass rests on any."""
        is_bounded = any(finding.code == SEARCH_BOUNDED for finding in self.findings)
        return self.check.bound if is_bounded else NO_BOUND

    @property
    def fails_on_notices(self) -> bool:
        """Whether the search fails because it is strict and has notices."""
        return self.is_strict and fails_strict(self.findings, is_interrupted=self.is_interrupted)

    @property
    def outcome(self) -> Outcome:
        """The worst of the promises' outcomes; unknown without promises; violated if it is strict and has notices."""
        if self.fails_on_notices:
            return Outcome.VIOLATED
        return Outcome.worst([standing.outcome for standing in self.standings] or [Outcome.UNKNOWN])

    @property
    def mistakes(self) -> tuple[Break, ...]:
        """The bugs: violations within the protocol's assumptions. Those without faults come first, then safety."""

        def importance(bug: Break) -> tuple[Any, ...]:
            is_unreached_goal = bug.verdict.path is None
            is_liveness = bug.verdict.property.kind in REPAIRABLE
            return bool(bug.combination.faults), is_unreached_goal, is_liveness, bug.order

        found = [one for standing in self.standings for one in standing.breaks if one.is_mistake]
        return tuple(sorted(found, key=importance))

    @property
    def known_limits(self) -> tuple[Break, ...]:
        """The smallest break outside the assumptions of each promise: the fewest faults first, and safety first."""
        found = [one for standing in self.standings for one in standing.known_limits[:1]]
        return tuple(
            sorted(found, key=lambda one: (one.order[0], one.verdict.property.kind in REPAIRABLE, one.order))
        )

    @property
    def unconfirmed(self) -> tuple[Break, ...]:
        """For the undecided promises, the runs that have stalled, or may need a withheld copy of a message."""
        runs = (standing.unconfirmed for standing in self.standings if standing.unconfirmed)
        return tuple(sorted(runs, key=lambda run: run.verdict.waits is Waits.STARVED))

    @property
    def all_breaks(self) -> tuple[Break, ...]:
        """Every break, in the order of importance."""
        others = [one for standing in self.standings for one in standing.breaks]
        others += [standing.despite_repairs for standing in self.standings if standing.despite_repairs]
        return tuple({id(one): one for one in (*self.mistakes, *self.known_limits, *others)}.values())

    def __getitem__(self, name: str) -> Standing:
        """Return the result for the promise with this name."""
        properties = [standing.property for standing in self.standings]
        return self.standings[properties.index(find_property(name, properties))]
