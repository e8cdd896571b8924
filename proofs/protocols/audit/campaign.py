"""Chooses the sizes and the states in which a translation is compared with the real code.

Running a real handler is cheap, and evaluating the translation is not. So this is a greybox fuzzer: it runs many
samples, and compares and keeps those that take a new path through the real code. It goes on until every line that the
interpreter has visited is either compared, or shown by z3 to be unreachable under the proved invariant. It also tries,
but less hard, to run every operation within those lines, such as the second operand of an ``or``. Conversely,
no sample may run a branch that the interpreter has not visited.
"""

import ast
import itertools
import random
from collections.abc import Callable, Collection, Hashable, Iterator, Mapping, Sequence
from types import CodeType
from typing import Any

from attrs import fields_dict

from everyway.inspection.references import names_in, nested_codes
from everyway.invariants import Property
from everyway.language import Action, Faults, ModelError, System, Timeouts, World
from everyway.proofs.protocols.constants import constants_of
from everyway.proofs.protocols.sizes import changes_nodes, resized
from everyway.proofs.protocols.trusted import terms
from everyway.proofs.protocols.trusted.cells import observer_owner
from everyway.proofs.protocols.trusted.faults import COVERED
from everyway.proofs.protocols.trusted.interpreter.source import definition_of
from everyway.proofs.protocols.trusted.paths import Line, Point, format_line
from everyway.proofs.protocols.trusted.terms import Term
from everyway.proofs.protocols.trusted.translation.translation import Translation

from .arbitrary import ArbitraryWorlds, Sample
from .comparison import Comparison
from .dead_code import DeadCode
from .encoding import Mismatch
from .tracing import Executed, operations_of, tracing

_RUNS, _RUN_LENGTH, _LONG_RUN_LENGTH = 3, 25, 100
_PATIENCE = 100
"""The samples in a row without a new path, after which an instance is left."""
_PATIENCE_FOR_MISSING_OPERATIONS, _PATIENCE_FOR_MISSING_LINES = 300, 1_500
_MAX_COMPARISONS = 30
"""The most samples of one instance that are compared although they run no new instruction."""
_SAMPLES_PER_PATH = 2
_STEPS_PER_HANDLER = 2
_MAX_DISTANCE = 12
"""In lines, from a missing one back to one that a sample has run."""
_MAX_NODES_PARAMETER, _MAX_OTHER_PARAMETER = 65, 100_000
_MAX_LARGE_SIZES, _MAX_FURTHER_INSTANCES = 2, 5
_MAX_REPETITIONS = 10_000
"""If the model may repeat something as often as a number says, larger numbers are used only for a missing line."""

Step = tuple[Action, World, bool]
"""An action, the world after it, and whether it breaks the promise."""


class Uncompared(Exception):
    """No sample has run a line that the translation can reach."""

    def __init__(self, line: Line, error: ModelError | None) -> None:
        super().__init__(line)
        self.line, self.error = line, error  # the error is what the line raised instead, if it did


class UnforeseenError(Exception):
    """The real code raises an exception in a state that the invariant allows. The argument is the ``ModelError``."""


class Campaign:
    """The whole comparison of one translation, whose ``invariant`` has been proved.

    Hints are not compared: they are lemmas, and the final check has proved whatever their translations say.
    ``open_lines`` are those for which the theorem leaves open whether they raise.
    """

    def __init__(
        self,
        translation: Translation,
        promise: Property,
        invariant: Collection[Term],
        on_progress: Callable[[str], None],
        open_lines: Collection[Line] = (),
    ) -> None:
        self.translation, self.invariant, self._promise = translation, list(invariant), promise
        self._on_progress, self.open_lines = on_progress, open_lines
        self.chance = random.Random(0)
        self._conditions = _conditions_by_point(translation)
        self.files = {point[0] for point in self._conditions}
        observers = map(observer_owner, translation.protocol.observers())
        has_all_observers = all(owner in translation.state.watched for owner in observers)
        self.dead_code = DeadCode(translation.visits, has_all_observers=has_all_observers)
        self.missing = set(self._conditions)
        """The points that are still to be compared."""
        self.errors: dict[Line, ModelError] = {}
        """For a line that has run only before an exception that proves nothing, that exception."""
        self.features: set[Any] = set()

    def run(self, effort: float = 1.0) -> int:
        """Return the number of compared lines. Raises ``Mismatch``, ``UnforeseenError`` or ``Uncompared``."""
        instances = list(self._instances(self._usual_sizes(), self._usual_numbers()))
        if not instances:
            raise Mismatch("no small instance could be built")
        for position, instance in enumerate(instances):
            if position < 2:
                instance.follow_runs()
            instance.fuzz(_PATIENCE)
            if self.open_lines:
                instance.look_for_exceptions()
        unreachable = {point for point in sorted(self.missing) if self._is_unreachable(point)}
        self.missing -= unreachable
        thresholds = self._thresholds(self.missing)
        others = self._instances([{}, *self._sizes_near(thresholds)], thresholds)
        for instance in itertools.islice(itertools.chain(instances[:1], others), _MAX_FURTHER_INSTANCES):
            if not self.missing:
                break
            patience = (
                _PATIENCE_FOR_MISSING_LINES if _lines(self.missing) else _PATIENCE_FOR_MISSING_OPERATIONS
            )
            instance.fuzz(int(patience * max(effort, 1)), ends_early=True)
        if lines := _lines(self.missing):
            raise Uncompared(lines[0], self.errors.get(lines[0]))
        return len(_lines(self._conditions.keys() - unreachable))

    def report_progress(self) -> None:
        """Tell the user how far the comparison is."""
        total, missing = len(_lines(self._conditions)), len(_lines(self.missing))
        self._on_progress(f"comparing with the real code: {total - missing} of {total} lines")

    def _is_unreachable(self, point: Point) -> bool:
        self.report_progress()
        condition = terms.upper(terms.disj(*self._conditions[point]))
        is_impossible = self.translation.is_impossible
        return is_impossible(condition) or is_impossible(condition, self.invariant)

    def _formulas(self, points: Collection[Point]) -> list[Term]:
        """Return the conditions of some points, and those of the system, which also has the tests that end a path."""
        system = self.translation.system
        found = [condition for point in sorted(points) for condition in self._conditions[point]]
        if len(points) == len(self._conditions):
            found += [*system.goals, *system.initial]
            found += [term for action in system.actions for term in (action.guard, *action.updates.values())]
        return found

    def _thresholds(self, points: Collection[Point]) -> list[int]:
        return terms.thresholds(*self._formulas(points))

    def _usual_numbers(self) -> list[int]:
        """Return the numbers at which the translation branches, and the constants of the real code."""
        numbers = {*self._thresholds(self._conditions), *constants_of(self.translation.protocol)}
        if any(_may_repeat(code) for visits in self.translation.visits for code in visits.codes):
            return sorted(number for number in numbers if abs(number) <= _MAX_REPETITIONS)
        return sorted(numbers)

    def _usual_sizes(self) -> list[dict[str, int]]:
        """Return the given parameters, the next larger and the least ones, and some where the code tests a size."""
        protocol, ranges = self.translation.protocol, self.translation.declarations.ranges
        sizes = [{}, {name: getattr(protocol, name) + 1 for name in ranges}]
        sizes.append({name: values.least for name, values in ranges.items()})
        tests = [term for term in terms.subterms(*self._formulas(self._conditions)) if _tests_a_size(term)]
        largest = max(sizes[1].values(), default=0)
        thresholds = [number + 1 for number in terms.thresholds(*tests) if number >= largest]
        fitting = [number for number in thresholds if number <= _MAX_NODES_PARAMETER] or thresholds
        return sizes + [dict.fromkeys(ranges, number) for number in fitting[-_MAX_LARGE_SIZES:]]

    def _sizes_near(self, thresholds: Sequence[int]) -> Iterator[dict[str, int]]:
        """Yield parameters that have one of these values, all together and one at a time."""
        names = list(self.translation.declarations.ranges)
        for number in sorted({number for number in (5, *thresholds) if number > 0}, reverse=True):
            yield dict.fromkeys(names, number)
            yield from ({name: number} for name in names)

    def _instances(self, sizes: Sequence[Mapping[str, int]], numbers: Sequence[int]) -> Iterator[_Instance]:
        """Yield an instance for each of some parameters that are different, affordable and accepted."""
        protocol, ranges = self.translation.protocol, self.translation.declarations.ranges.values()
        limits = {
            values.name: _MAX_NODES_PARAMETER if changes_nodes(protocol, values) else _MAX_OTHER_PARAMETER
            for values in ranges
        }
        seen = set()
        for size in sizes:
            affordable = {name: value for name, value in size.items() if value <= limits[name]}
            found = resized(protocol, [self._promise], ranges, affordable)
            if found is not None and str(found.values) not in seen:
                seen.add(str(found.values))
                yield _Instance(self, self._system(found.protocol), found.promises[0], numbers)

    def _system(self, protocol: Any) -> System:
        coverage = self.translation.coverage
        # Early timeouts include the premature ones, and cuts have the effects of partitions at less cost.
        budgets: Any = {kind: 2 for kind in COVERED if coverage.has(kind)}
        budgets |= {"premature": 0, "partitions": 0, "cuts": int(coverage.has("cuts"))}
        timeouts = Timeouts.NEVER if coverage.timeouts is Timeouts.NEVER else Timeouts.EARLY
        return System(
            protocol, Faults(**budgets), timeouts=timeouts, observers=self.translation.added_observers
        )


class _Instance:
    """The part of a campaign at one size."""

    def __init__(self, campaign: Campaign, system: System, promise: Property, numbers: Sequence[int]) -> None:
        self._campaign, self._system, self._chance = campaign, system, campaign.chance
        self._comparison = Comparison(campaign.translation, promise, system)
        names = self._comparison.encoder.names
        self._owners = {name: owner for owner, own in names.items() for name in own}
        self._worlds = ArbitraryWorlds(campaign.translation, system, names, numbers, self._chance)
        self._corpus: list[Sample] = []
        self._reaching: dict[Line, Sample] = {}  # the latest sample that has run each line
        self._compared_steps: set[Hashable] = set()
        self._paths: dict[Any, int] = {}  # how many samples have been compared on each path
        self._comparisons_left = self._violations_left = _MAX_COMPARISONS
        for start, world in enumerate(system.initial()):
            self._comparison.compare_start(start, world)
            self._corpus.append(self._worlds.adopt(start, world, None))

    def follow_runs(self) -> None:
        """Compare each step of some random runs, which include the steps of the network."""
        for start, world, action, after in self._random_steps(_RUN_LENGTH, self._chance):
            self._comparison.compare_state(start, world, self._comparison.is_broken_in(world))
            is_broken = self._comparison.is_broken_by(world, action, after)
            self._comparison.compare_step(start, world, action, after, is_broken)
            self._corpus.append(self._worlds.adopt(start, after, action.node))

    def look_for_exceptions(self) -> None:
        """Take longer runs of the real code alone. No theorem may leave open an exception that they meet."""
        for _ in self._random_steps(_LONG_RUN_LENGTH, random.Random(0)):
            pass

    def _random_steps(self, length: int, chance: random.Random) -> Iterator[tuple[int, World, Action, World]]:
        """Yield each step of some random runs, after the number of its run's initial state."""
        system = self._system.again()  # the cache of handlers would hide their lines from the fuzzer
        starts = list(system.initial())
        for turn in range(_RUNS):
            self._campaign.report_progress()
            start = turn % len(starts)
            world = starts[start]
            for _ in range(length):
                try:
                    options = list(system.steps(world))
                except ModelError as error:
                    raise UnforeseenError(error) from error
                if not options:
                    break
                weights = [0.1 if action.is_fault or after == world else 1 for action, after in options]
                ((action, after),) = chance.choices(options, weights)
                yield start, world, action, after
                world = after

    def fuzz(self, patience: int, *, ends_early: bool = False) -> None:
        """Try samples until this many in a row are not compared, or perhaps until no line is missing."""
        idle = 0
        while idle < patience and (self._campaign.missing or not ends_early):
            idle += 1
            if idle % 50 == 1:
                self._campaign.report_progress()
            try:
                sample = self._next_sample()
                world = self._system.with_messages(sample.nodes, sample.messages)
            except Exception:  # a class of the model has rejected a random value
                continue
            is_state_new = self._try_promise(sample, world)
            if self._try_steps(sample, world) or is_state_new:
                self._corpus.append(sample)
                idle = 0

    def _next_sample(self) -> Sample:
        if self._chance.random() < 0.25:
            return self._worlds.new()
        if self._campaign.missing and self._chance.random() < 0.7 and (near := self._near_a_missing_line()):
            return self._worlds.changed(near)
        recent = self._corpus[-10:]  # these have got the furthest
        return self._worlds.changed(self._chance.choice(self._chance.choice([self._corpus, recent])))

    def _near_a_missing_line(self) -> Sample | None:
        """Return the latest sample that has run the last line before a missing point, as far as any has got."""
        path, number, *_ = self._chance.choice(sorted(self._campaign.missing))
        earlier = ((path, number - distance) for distance in range(_MAX_DISTANCE))
        return next((self._reaching[line] for line in earlier if line in self._reaching), None)

    def _try_promise(self, sample: Sample, world: World) -> bool:
        """Evaluate a promise about states. If that takes a new path, compare it and return True."""
        try:
            with tracing(self._campaign.files, self._campaign.dead_code) as executed:
                is_broken = self._comparison.is_broken_in(world)
        except ModelError as error:
            return self._try_exception(sample, world, executed, error)
        if is_broken and self._violations_left:  # only these can show that the goal is too weak
            self._violations_left -= 1
            self._comparison.compare_state(sample.start, world, is_broken)
        executed.effects.add(is_broken)
        self._reaching.update(dict.fromkeys(executed.lines, sample))
        if not self._is_worth_comparing(executed):
            return False
        self._comparison.compare_state(sample.start, world, is_broken)
        self._count_as_compared(executed)
        return True

    def _try_steps(self, sample: Sample, world: World) -> bool:
        """Take the steps of the sample's actor. If that takes a new path, compare them and return True."""
        try:
            with tracing(self._campaign.files, self._campaign.dead_code) as executed:
                steps = [
                    (action, after, self._comparison.is_broken_by(world, action, after))
                    for action, after in self._steps_of(sample.actor, world)
                ]
        except ModelError as error:
            return self._try_exception(sample, world, executed, error)
        self._reaching.update(dict.fromkeys(executed.lines, sample))
        executed.effects.update(
            _effect(world, action, after, is_broken) for action, after, is_broken in steps
        )
        if not self._is_worth_comparing(executed):
            if steps and self._campaign.missing and self._campaign.translation.state.forgotten:
                # Only the real code makes new values for the forgotten fields.
                action, after, _ = self._chance.choice(steps)
                self._corpus.insert(0, self._worlds.adopt(sample.start, after, None))
            return False
        for action, after, is_broken in self._some_of(steps):
            # A change of a sample leaves most of its steps as they were.
            step = (sample.start, world[sample.actor], world.up, world.memory, action, is_broken)
            if step in self._compared_steps:
                continue
            self._compared_steps.add(step)
            self._comparison.compare_step(sample.start, world, action, after, is_broken)
            if not action.is_fault:
                self._corpus.append(self._worlds.adopt(sample.start, after, action.node))
        self._count_as_compared(executed)
        return True

    def _steps_of(self, name: str, world: World) -> Iterator[tuple[Action, World]]:
        system, translation = self._system, self._campaign.translation
        if not world.is_up(name):
            if translation.coverage.has("restarts"):
                yield from system.restarts(world, name)
            return
        for outcome in system.outcomes_of(world, name):
            if not outcome.action.is_false or translation.coverage.has("suspicions"):
                yield from itertools.islice(system.taken(world, outcome), 2)  # whole, and cut by a crash
        if translation.steps.can_crash(self._owners[name]):
            yield system.crash(world, name)

    def _some_of(self, steps: list[Step]) -> Iterator[Step]:
        """Yield each step that a handler returns for an event, up to a limit, and one that a crash interrupts."""
        groups: dict[Any, list[Step]] = {}
        for step in steps:
            action = step[0]
            key = "crash" if action.crashed else (action.kind, action.handler, action.envelope)
            groups.setdefault(key, []).append(step)
        for key, group in groups.items():
            by_label = {
                (step[0].label, tuple(type(sent.message) for sent in step[0].sent)): step for step in group
            }
            limit = 1 if key == "crash" else _STEPS_PER_HANDLER
            chosen = self._chance.sample(group, min(len(group), limit))
            yield from chosen
            if key != "crash":
                yield from (step for step in by_label.values() if all(step is not other for other in chosen))

    def _try_exception(self, sample: Sample, world: World, executed: Executed, error: ModelError) -> bool:
        """Check that the proof excludes a state in which the real code raises. Return whether that was new."""
        campaign = self._campaign
        if not executed.lines.isdisjoint(campaign.open_lines):
            return False  # the theorem leaves these exceptions open
        if self._comparison.satisfies(sample.start, world, campaign.invariant):
            raise UnforeseenError(error) from error
        is_foreseen = not self._comparison.satisfies(sample.start, world, campaign.translation.system.goals)
        if not is_foreseen:
            campaign.errors.update(dict.fromkeys(executed.lines, error))
        return False

    def _is_worth_comparing(self, executed: Executed) -> bool:
        campaign = self._campaign
        if executed.dead_lines:
            return True
        if not executed.points().isdisjoint(campaign.missing) or executed.features() - campaign.features:
            return True
        is_rare = any(self._paths.get(path, 0) < _SAMPLES_PER_PATH for path in executed.paths())
        if is_rare and self._comparisons_left:
            self._comparisons_left -= 1
            return True
        return False

    def _count_as_compared(self, executed: Executed) -> None:
        if executed.dead_lines:
            place = format_line(min(executed.dead_lines))
            raise Mismatch(f"a branch has run that the translation never takes ({place})")
        self._campaign.missing -= executed.points()
        self._campaign.features |= executed.features()
        for path in executed.paths():
            self._paths[path] = self._paths.get(path, 0) + 1


def _effect(world: World, action: Action, after: World, is_broken: bool) -> Hashable:
    """Return what kind of step this is: its handler, the fields that it changes, and the classes of its messages."""
    changed: list[str] = []
    if action.node is not None and not action.is_fault and not action.crashed:
        old, new = world[action.node], after[action.node]
        changed = [name for name in fields_dict(type(old)) if getattr(old, name) != getattr(new, name)]
    sent = frozenset(type(envelope.message) for envelope in action.sent if not action.crashed)
    return action.handler, tuple(changed), sent, is_broken


def _conditions_by_point(translation: Translation) -> dict[Point, list[Term]]:
    """Return the conditions under which the translation evaluates each point that has an instruction."""
    found: dict[Point, list[Term]] = {}
    for visits in translation.visits:
        executable: set[Any] = set()
        for code in (inner for outermost in visits.codes for inner in nested_codes(outermost)):
            executable.update(
                operations_of(code), ((code.co_filename, line) for _, _, line in code.co_lines())
            )
        for point, conditions in visits.conditions.items():
            if point in executable:
                found.setdefault(point, []).extend(outer & guard for outer, guard in conditions)
    return found


def _may_repeat(code: CodeType) -> bool:
    """Return whether a function's running time may grow with a number, as in ``range(n)`` or ``[0] * n``."""
    has_product = any(isinstance(node, (ast.Mult, ast.Pow)) for node in ast.walk(definition_of(code)))
    return has_product or "range" in names_in(code)


def _lines(points: Collection[Point]) -> list[Line]:
    return sorted(point for point in points if len(point) == 2)


def _tests_a_size(term: Term) -> bool:
    """Return whether a term compares a parameter, a number of nodes, or the number in a node's name."""
    is_rigid = any(name.startswith(("parameter:", "size:", "index:")) for name in term.symbols)
    return term.op in ("eq", "lt") and (is_rigid or term.height > 0)
