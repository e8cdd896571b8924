"""Coverage of the automatic search: what happened in each check, and what happened in none of them."""

from collections import Counter, defaultdict
from collections.abc import Collection, Hashable, Iterable, Mapping, Sequence
from typing import Any

from attrs import evolve, field, frozen

from everyway.explorer.check import Check
from everyway.explorer.control.statistics import CountedAction, Statistics
from everyway.explorer.mistakes.slips import INEFFECTIVE_CODE, SLIP
from everyway.explorer.mistakes.timer_order import OUTLASTS_LOSSES, TIMER_ORDER
from everyway.explorer.mistakes.vacuity import (
    DEAD_ACTION,
    FAULT_NOT_TRIED,
    SEARCH_PRUNED,
    START_OUTSIDE_BOUNDARY,
    UNUSED_BUDGET,
    assumptions,
    established,
    faults_that_never_struck,
    notices,
    vacuity,
)
from everyway.inspection.references import names_in
from everyway.invariants.machinery.promise_code import names_used
from everyway.invariants.machinery.property import Property
from everyway.language import Action, Envelope, Faults, Kind, System
from everyway.language.faults import FAULTS
from everyway.language.finding import COPY_WITHHELD, ERROR_NEVER_RAISED, Basis, Finding
from everyway.language.handler import Occasion, handlers_for, message_types
from everyway.language.transition_system import TransitionSystem, initial_nodes

PARTITION_NAMES = frozenset(
    {"is_partitioned", "can_reach", "sides", "cut_off", "PARTITION", "HEAL", "is_fault", "is_repair"}
    | {"cut_links", "link", "CUT"}
)
"""Attributes through which a predicate or an observer can see a partition or a cut link."""
MESSAGE_FAULTS = tuple(name for name, kind in FAULTS.items() if kind.target != "node" and kind.walk_number)
"""The faults that affect messages only. Whether they can do so depends on the link and the class of the message."""


def _rows(rows: Iterable[Iterable[Any]]) -> tuple[tuple[Any, ...], ...]:
    return tuple(sorted({tuple(row) for row in rows}))


def _names(names: Iterable[str]) -> tuple[str, ...]:
    return tuple(sorted(set(names)))


def _findings(findings: Iterable[Finding | Mapping[str, Any]]) -> tuple[Finding, ...]:
    return tuple(dict.fromkeys(one if isinstance(one, Finding) else _load_finding(one) for one in findings))


def _load_finding(stored: Mapping[str, Any]) -> Finding:
    """Return a finding from a journal.

    Up to format 7 these have no basis, and two codes needed no complete search. Up to format 12 all orders of timers
    have one code.
    """
    former = {SLIP: Basis.SAMPLE, INEFFECTIVE_CODE: Basis.SOURCE}.get(stored["code"], Basis.COMPLETE_SEARCH)
    finding = Finding(**{"rests_on": former, **stored})
    if finding.code == TIMER_ORDER and " outlasts any number of " in finding.text:
        return evolve(finding, code=OUTLASTS_LOSSES)
    return finding


@frozen
class Coverage:
    """What happened in one check. All fields survive a round trip through JSON, for the journal."""

    struck: tuple[str, ...] = field(converter=_names)
    """The kinds of faults that occurred. A partition counts only if it can affect something."""
    exhausted: tuple[str, ...] = field(converter=_names)
    """The kinds of faults whose budget was used up in some state."""
    traffic: tuple[tuple[Any, ...], ...] = field(converter=_rows)
    """Sender, receiver and class of each message in flight, and whether it belongs to a call."""
    actions: tuple[tuple[Any, ...], ...] = field(converter=_rows)
    """Kind, role, handler, message class, ``crashed``, ``is_false`` and ``by_outage`` of each step."""
    sent: tuple[str, ...] = field(converter=_names)
    """The classes of the messages that nodes sent."""
    premises: tuple[str, ...] = field(converter=_names)
    """The properties whose premise was true in some state, and the texts of ``Node._refuted_findings``."""
    findings: tuple[Finding, ...] = field(converter=_findings)
    """The findings of this check as a single check."""
    code_findings: tuple[Finding, ...] = field(converter=_findings)
    """The findings about the code itself, which cannot be derived from the other fields."""

    @property
    def has_withheld_copy(self) -> bool:
        """Whether the search has reached its bound on the copies of a message."""
        return any(rule.code == COPY_WITHHELD.code for rule in self.findings)

    def exceeds(self, other: Coverage) -> bool:
        """Return whether a handler or an action ran, a message was sent or a premise was true only in this check."""
        dead_actions = {finding for finding in other.findings if finding.code == DEAD_ACTION}
        return not (self._events <= other._events and dead_actions.issubset(self.findings))

    @property
    def _events(self) -> set[Hashable]:
        handlers = {(role, handler) for _, role, handler, *_ in self.actions if handler}
        return {*handlers, *self.sent, *self.premises}

    def with_faults_of(self, other: Coverage) -> Coverage:
        """Return this coverage, with the faults and the messages of another search of the same budgets."""
        return evolve(
            self,
            struck=(*self.struck, *other.struck),
            exhausted=(*self.exhausted, *other.exhausted),
            traffic=(*self.traffic, *other.traffic),
        )


def measure_coverage(
    system: TransitionSystem,
    properties: Sequence[Property],
    statistics: Statistics,
    actions: Iterable[Any],
    code_findings: Iterable[Finding] = (),
) -> Coverage:
    """Return the coverage of a finished search.

    Args:
        system: the system, with the fault budgets of this search.
        properties: the properties that the search evaluated.
        statistics: its statistics.
        actions: the distinct actions that it took.
        code_findings: findings of the purity test.
    """
    found = vacuity(system, statistics, properties)
    findings = [*notices(found), *assumptions(found)]
    premises = [name for name, count in statistics.premises.items() if count]
    if not isinstance(system, System):
        return Coverage((), (), (), (), (), premises, findings, code_findings)
    premises += [one.text for node in system.start.values() for one in node._refuted_findings(system.start)]
    envelopes: set[Envelope] = {one for world in system.initial() for one in world.in_flight()}
    envelopes.update(one for action in actions if isinstance(action, Action) for one in action.sent)
    struck = {kind for kind, budget in system.faults if budget}
    struck -= faults_that_never_struck(system, statistics).keys()
    for kind in FAULTS.values():
        is_idle = kind.name in MESSAGE_FAULTS and kind.target == "link" and kind.name not in struck
        if is_idle and statistics.taken(Kind(kind.step)) and _sees_partitions(system, properties):
            struck.add(kind.name)
    return Coverage(
        struck,
        (kind for kind, count in statistics.spent.items() if count),
        ((one.sender, one.to, _class_name(type(one.message)), one.call is not None) for one in envelopes),
        (
            (
                one.kind.value,
                system.roles.get(one.node or "", ""),
                one.handler,
                _class_name(one.message),
                one.crashed,
                one.is_false,
                one.by_outage,
            )
            for one in statistics.action_counts
        ),
        map(_class_name, statistics.sent),
        premises,
        findings,
        [*code_findings, *(one for one in _node_findings(system) if one in findings)],
    )


def _sees_partitions(system: System, properties: Sequence[Property]) -> bool:
    """Return whether a partition or a cut could matter although it blocks no message."""
    if system.has_handlers(Occasion.SUSPICION):
        return True
    timeouts = (one for kind in system.node_classes for one in handlers_for(kind, Occasion.TIMEOUT))
    if any(one.trigger.awaiting is not None for one in timeouts):
        return True  # a late timeout does not wait for an awaited node that is unreachable
    names = names_used(properties).union(*(names_in(one.__code__) for one in system.code.functions))
    return not PARTITION_NAMES.isdisjoint(names)


def _node_findings(system: TransitionSystem) -> list[Finding]:
    nodes = initial_nodes(system)
    return [one for node in nodes.values() for one in node._findings(nodes)]


def _class_name(kind: type | None) -> str:
    return "" if kind is None else f"{kind.__module__}:{kind.__qualname__}"


class TotalCoverage:
    """The coverage of all checks of an automatic search."""

    def __init__(self) -> None:
        self.struck: set[str] = set()
        """The kinds of faults that occurred in any check."""
        self._allowed: set[str] = set()
        """The kinds of faults that a complete check allowed."""
        self._checks: list[Coverage] = []
        self._has_complete_check = False
        self._notices: set[Finding] = set()
        """The notices of complete checks. An incomplete check can refute a notice, but cannot establish one."""
        self._immune: dict[str, dict[Hashable, set[tuple[Any, ...]]]] = defaultdict(dict)
        """For each kind of fault and set of parameters: the traffic that the fault was seen not to affect."""

    def add(self, coverage: Coverage, faults: Faults | None, parameters: Hashable, is_complete: bool) -> None:
        """Record a check, with its fault budgets and a key for its parameters."""
        self._checks.append(coverage)
        self.struck.update(coverage.struck)
        if not is_complete:
            return
        allowed = {kind for kind, budget in faults or () if budget}
        self._allowed |= allowed
        self._has_complete_check = True
        self._notices.update(coverage.findings)
        for kind in allowed.intersection(MESSAGE_FAULTS).difference(coverage.struck):
            self._immune[kind].setdefault(parameters, set()).update(coverage.traffic)

    def add_reduced(self, coverage: Coverage, faults: Faults, is_complete: bool) -> None:
        """Record a check of the reduced search. It may refute a notice, and show that a fault never occurs.

        It does not tell premature timeouts from others, or which messages a partition delays.
        """
        self._checks.append(coverage)
        self.struck.update(coverage.struck)
        if is_complete:
            self._allowed.update(
                kind
                for kind, budget in faults
                if budget and kind != "premature" and FAULTS[kind].target != "link"
            )

    def has_finding(self, code: str) -> bool:
        """Return whether some check has had a finding with a code."""
        return any(one.code == code for each in self._checks for one in (*each.findings, *each.code_findings))

    def cannot_strike(self, kind: str, coverage: Coverage, parameters: Hashable) -> bool:
        """Return whether a fault is known to affect no message in the states of a complete check."""
        immune = self._immune[kind]
        if kind in coverage.struck or not immune:
            return False
        if FAULTS[kind].target == "link" and parameters not in immune:
            return False  # other parameters may have nodes or promises that see partitions
        return immune.get(parameters, set()).issuperset(coverage.traffic)

    def impossible(self, check: Check) -> dict[str, str]:
        """Return the kinds of faults that were allowed but never occurred, each with the reason."""
        if not isinstance(check.system, System):
            return {}
        system = self._with_allowed_faults(check.system)
        reasons = faults_that_never_struck(system, self._statistics(system, ()))
        return {kind: reason for kind, reason in reasons.items() if kind not in {*self.struck, "heals"}}

    def _with_allowed_faults(self, system: System) -> Any:
        budgets = {
            kind: evolve(budget, count=int(kind in self._allowed))
            for kind, budget in system.faults
            if kind != "heals"
        }
        return with_budgets(system, evolve(system.faults, **budgets))

    def findings(self, check: Check, properties: Collection[Property]) -> tuple[Finding, ...]:
        """Return the assumptions of any check, and the notices that no check refuted; none about unused budgets.

        Args:
            check: the first check.
            properties: the properties of all checks.
        """
        if not self._checks:
            return ()
        system = self._with_allowed_faults(check.system) if isinstance(check.system, System) else check.system
        of_code = {*_node_findings(system), *(one for each in self._checks for one in each.code_findings)}
        found = [
            one
            for one in vacuity(system, self._statistics(system, properties), list(properties))
            if self._is_established(one)
            and one not in of_code
            and one.code not in (UNUSED_BUDGET, FAULT_NOT_TRIED)
        ]
        first, *others = self._checks
        # Only the first check counts, because a frontier makes its statements about the default parameters.
        if START_OUTSIDE_BOUNDARY in first.findings:
            found.append(START_OUTSIDE_BOUNDARY)
        common = set(first.code_findings).intersection(*(each.code_findings for each in others))
        found += [one for one in first.code_findings if one in common and self._has_complete_check]
        refuted = {text for each in self._checks for text in each.premises}
        for each in self._checks:
            found += [
                one
                for one in each.code_findings
                if one.code == ERROR_NEVER_RAISED and one.text not in refuted
            ]
            found += [one for one in each.findings if one.is_assumption or one.rests_on is Basis.SAMPLE]
            found += established(each.code_findings, is_complete=False)
        # Each bound on copies has its own assumption. Only the lowest applies to all results.
        bounds = [finding for finding in found if finding.code == COPY_WITHHELD.code]
        found = [finding for finding in found if finding not in bounds or finding == bounds[0]]
        pruned = [one for one in found if one.code == SEARCH_PRUNED]  # each check counts its own states
        return tuple(dict.fromkeys(pruned[-1] if one in pruned else one for one in found))

    def _is_established(self, notice: Finding) -> bool:
        """Return whether the checks confirm a notice that was derived from their merged statistics."""
        if notice.code == DEAD_ACTION and not all(notice in each.findings for each in self._checks):
            return False  # the merged statistics do not list the actions of ``Shared`` models
        return notice in self._notices

    def _statistics(self, system: TransitionSystem, properties: Iterable[Property]) -> Statistics:
        """Return statistics in which everything that happened in any check is counted once."""
        true = {name for coverage in self._checks for name in coverage.premises}
        merged = Statistics(premises=Counter({prop.name: int(prop.name in true) for prop in properties}))
        if not isinstance(system, System):
            return merged
        classes, nodes = _MessageClasses(system), {role: name for name, role in system.roles.items()}
        merged.sent.update(classes[name] for name in {name for one in self._checks for name in one.sent})
        merged.action_counts.update(
            CountedAction(Kind(kind), nodes.get(role), handler, classes[name] if name else None, *flags)
            for kind, role, handler, name, *flags in {row for one in self._checks for row in one.actions}
        )
        return merged


class _MessageClasses(dict[str, type]):
    """The message classes that a system handles, by name. Any other name gets a stand-in class."""

    def __init__(self, system: System) -> None:
        kinds = list(message_types(system.node_classes))
        for kind in kinds:
            self.setdefault(_class_name(kind), kind)
            kinds += type.__subclasses__(kind)

    def __missing__(self, name: str) -> type:
        return self.setdefault(name, type(name.replace(":", ".").rpartition(".")[2], (), {}))


def with_budgets(system: TransitionSystem, faults: Faults) -> Any:
    """Return ``System.with_budgets``, or the system itself if it is of a kind that has no faults."""
    return system.with_budgets(faults) if isinstance(system, System) else system
