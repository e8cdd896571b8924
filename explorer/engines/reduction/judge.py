"""Evaluates one promise for the kernel, and checks by its recorded reads that the reductions preserve it."""

from collections.abc import Callable, Hashable, Sequence
from contextlib import suppress
from functools import partial
from typing import Any, NamedTuple

import attrs

from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.language.action import Action, Kind
from everyway.language.reads import Parts, Read
from everyway.language.recording import Reads, Recorder
from everyway.support.errors import ModelError
from everyway.support.numbering import Numbering

from .kernel import NONE
from .read_tree import ReadTree
from .symmetry import Symmetry
from .tables import Tables

SATISFIED, FOUND, READS_MORE = range(3)
"""The judgements; see ``promises.h``."""

PRESERVED_PARTS = ("node", "up", "observer")
"""The parts of a world whose reachable combinations the reductions preserve."""
_PART_NAMES = {
    "messages": "the messages in flight",
    "left": "the fault budgets",
    "cut_off": "the partition",
    "cut_links": "the cut links",
    "action": "more of the action than its node",
}


class _Case(NamedTuple):
    worlds: list[tuple[Sequence[int], int]]
    """The locals and the memory of a state; for a step, also those of the next state."""
    acting: int


class _Result(NamedTuple):
    is_premise_met: bool
    is_found: bool
    error: str = ""


class Judge:
    """The judge of one promise.

    It reports ``FOUND`` for a violation, or for a witness of a ``possible``. It also does so if it cannot go on, and
    then sets ``obstacle``.
    """

    def __init__(self, tables: Tables, symmetry: Symmetry, prop: Property) -> None:
        self._tables, self._symmetry, self.property = tables, symmetry, prop
        self.obstacle = ""
        self._unpreserved = ""
        """The obstacle if the promise has ever read a part that the reductions do not preserve."""
        self.cases = self.evaluations = 0
        self.premises = 0
        """How often the premise was true."""
        self._is_about_steps = prop.kind is PropertyKind.EVERY_STEP
        self._reads: Reads = {}
        """All that the promise has read so far."""
        self._results = ReadTree[_Result]()
        self._views = Numbering[Hashable]()
        self._first = Parts.of(tables.starts[0])
        names = tables.system.roster.names
        self._actions = {position: Action(Kind.OTHER, node=name) for position, name in enumerate(names)}
        """Stand-ins for the real actions, of which the promise may read only the node."""
        self._actions[NONE] = Action(Kind.OTHER)
        self._update_views()

    def _update_views(self) -> None:
        """Collect what is read of each node, of the nodes that it can be renamed to, and of the observers."""
        self._node_reads: list[dict[tuple[str, str], None]] = [{} for _ in self._first.states]
        for read in self._reads:
            for position in self._symmetry.alike(read.position) if read.part in ("node", "up") else ():
                field = (
                    read.field if _is_renamed_alone(type(self._first.states[position]), read.field) else ""
                )
                self._node_reads[position][read.part, field] = None
        self._observers = sorted({read.position for read in self._reads if read.part == "observer"})

    def reads(self) -> list[int]:
        """Return a ``Reads`` of the kernel."""
        reads_acting_node = any(read.part == "action" for read in self._reads)
        return [self._is_about_steps, bool(self._observers), reads_acting_node]

    def local_view(self, local: int) -> int:
        """Return the number of what the promise has read of a local."""
        state, is_up, _ = self._tables.locals.values[local]
        position = self._first.roster.position[state.id]
        values = [
            is_up if part == "up" else getattr(state, field) if field else state
            for part, field in self._node_reads[position]
        ]
        return self._views.number((position, *values))

    def memory_view(self, memory: int) -> int:
        """Return the number of what the promise has read of a memory."""
        observers = self._tables.events.memories.values[memory]
        return self._views.number((NONE, *[observers[position] for position in self._observers]))

    def judge(self, memory: int, memory_after: int, acting: int, local_after: int, *locals_: int) -> int:
        """Evaluate the promise on a ``Case`` of the kernel."""
        if self._unpreserved:
            return FOUND
        self.cases += 1
        case = _Case([(locals_, memory)], acting)
        if self._is_about_steps:
            after = [local_after if position == acting else local for position, local in enumerate(locals_)]
            case.worlds.append((after, memory_after))

        result = self._results.find(partial(self._value_of, case))
        if result is None:
            result, reads = self._evaluate_recording(case)
            if not reads.keys() <= self._reads.keys():
                # The locals are only examples of their views, so this result may be that of no reachable state.
                self._reads |= reads
                self._update_views()
                self.obstacle = self._unpreserved = next(filter(None, map(_obstacle, reads)), "")
                return FOUND if self.obstacle else READS_MORE
            self._results.add([(read, self._value_of(case, read)) for read in reads], result)
        self.premises += result.is_premise_met
        self.obstacle = result.error
        return FOUND if result.is_found else SATISFIED

    def _value_of(self, case: _Case, read: Read) -> Hashable:
        if read.part == "action":
            return case.acting
        locals_, memory = case.worlds[read.world]
        if read.part == "observer":
            whole: Hashable = self._tables.events.memories.values[memory][read.position]
        else:
            whole, is_up, _ = self._tables.locals.values[locals_[read.position]]
            if read.part == "up":
                return is_up
        return getattr(whole, read.field) if read.field else whole

    def _evaluate_recording(self, case: _Case) -> tuple[_Result, Reads]:
        self.evaluations += 1
        worlds = [self._world(*world) for world in case.worlds]
        action = self._actions[case.acting] if self._is_about_steps else None
        recorder, prop = Recorder(), self.property
        try:
            return _Result(*_ask(recorder, self._evaluate, worlds, action)), recorder.reads
        except ModelError as error:
            result = _Result(False, True, str(error).partition("\n")[0])
        # The error's message has described the state, and so read all of it.
        recorder = Recorder()
        with suppress(Exception):
            if prop.when is None or _ask(recorder, prop.when, worlds, action):
                _ask(recorder, prop.predicate, worlds, action)
        return result, recorder.reads

    def _evaluate(self, *arguments: Any) -> tuple[bool, bool]:
        prop = self.property
        if prop.kind is PropertyKind.POSSIBLE:
            return False, prop.judge(*arguments) is None
        is_premise_met = prop.is_premise_met(*arguments)
        return is_premise_met, is_premise_met and prop.judge(*arguments) is not None

    def _world(self, locals_: Sequence[int], memory: int) -> Parts:
        """Return a world whose other parts are those of an initial state; the promise must not read them."""
        first, values = self._first, self._tables.locals.values
        states, up, _ = zip(*[values[local] for local in locals_], strict=True)
        observers = self._tables.events.memories.values[memory]
        return Parts(first.roster, states, up, first.mailboxes, None, first.left, observers, 0)


def _ask[T](
    recorder: Recorder, question: Callable[..., T], worlds: Sequence[Parts], action: Action | None
) -> T:
    """Call a function of a state, or of a state, an action and the next state, and record what it reads."""
    if action is None:
        return recorder.ask(question, worlds)
    return recorder.ask(lambda before, after, watched: question(before, watched, after), worlds, action)


def _obstacle(read: Read) -> str:
    if read.part in PRESERVED_PARTS or (read.part, read.field) == ("action", "node"):
        return ""
    return f"it reads {_PART_NAMES.get(read.part, 'more than nodes and observers')}"


def _is_renamed_alone(kind: Any, field: str) -> bool:
    """Return whether a field of a renamed node depends on nothing but that field. Otherwise all of the node counts."""
    declared = attrs.fields_dict(kind).get(field)
    return declared is not None and declared.init and bool(declared.eq)
