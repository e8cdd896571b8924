"""The cached results of one property, by the values that it reads.

A predicate runs with its reads recorded (``recording.py``). Its result is valid for every state that agrees on
everything that the property has ever read. These values form a cache key, which is computed for a whole block at once.

A property with many misses is also *traced*: the reads of each single call are recorded, and ``result_tree.py`` answers
later misses that agree on them.
"""

from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from functools import partial
from typing import Any

import numpy as np

from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.language.reads import Read
from everyway.support.errors import ModelError, is_from_debugger

from . import kernel
from .arrays import NONE, GrowingArray, RowSet
from .caches.result_tree import Fields, ResultTree
from .encoding import attribute
from .kernel import Numbers, Rows
from .layout import LayoutChange, RowLayout
from .protocol import ProtocolTables
from .symmetry.images import Images, Numbering
from .symmetry.symmetry import WORDING, WORDING_FIELDS

PREMISE, FOUND, RAISED = 1, 2, 4
"""The bits of a result: the premise is true; the property is violated, or the goal reached; it raised an exception."""
MOVE = 2
"""The column of ``Cases`` that holds the moves; 0 and 1 hold the states before and after."""
MIN_CODES = 32
"""The initial capacity of a projection, which is enough for most small models."""
MANY_EVALUATIONS = 500
"""With fewer evaluations, a property is too cheap for any cache but the first."""
EVALUATIONS_PER_TRACE, HITS_PER_TRACE = 32, 2
"""Tracing triples the cost of a call. One call is traced for this many evaluations, or this many hits in the tree."""
USELESS_TRACE_PENALTY = 4
"""A traced call that reads the whole key counts as this many more."""


Cases = Sequence[Rows]
"""The inputs of a property, as columns: states; or, for steps, the states before, the states after and the moves."""
Case = tuple[Sequence[Any], Any, bool]
"""One decoded input: worlds, an action, and whether it was permuted. A permuted state may be unreachable, so an
exception there counts as a result rather than an error."""


def only(cases: Cases, places: Numbers) -> Cases:
    """Return the cases at the given positions."""
    return [column.take(places, 0) for column in cases]


class Projection:
    """Numbers the projections of one part's values, such as one field of a node.

    Args:
        values: the part's growing list of values.
        read: the projection.
        classes: the numbering to share with another part, if any.
    """

    def __init__(
        self,
        values: Sequence[Any],
        read: Callable[[Any], Hashable],
        classes: dict[Hashable, int] | None = None,
    ) -> None:
        self._values, self.read = values, read
        self.classes = {} if classes is None else classes
        self._codes = np.zeros(0, np.int64)
        self._address = 0

    @property
    def codes(self) -> Numbers:
        """The code of each value's projection; -1 if it has not been computed."""
        self.reserve()
        return self._codes

    def reserve(self) -> int:
        """Make room for the codes of all values; return their address, which is valid until there are more values."""
        if len(self._codes) < len(self._values):
            codes = np.full(MIN_CODES + len(self._values) * 3 // 2, -1)
            codes[: len(self._codes)] = self._codes
            self._codes, self._address = codes, kernel.address_of(codes)
        return self._address

    def compute(self, numbers: list[int]) -> None:
        """Compute the codes of some values."""
        seen, classes = [self.read(self._values[number]) for number in numbers], self.classes
        self.codes[numbers] = [classes.setdefault((type(one), one), len(classes)) for one in seen]


KeyFields = list[tuple[int, int, Projection]]
"""The fields of a cache key: for each the column of ``Cases``, the part, and the projection."""
Place = Callable[[int], tuple[int, int, int]]


class PropertyCache:
    """The cached results of one property.

    Args:
        prop: the property.
        tables: the encoded system.
        projections: the projections so far, which all properties with the same reads share.
    """

    def __init__(
        self, prop: Property, tables: ProtocolTables, projections: dict[Hashable, Projection]
    ) -> None:
        self.prop, self._tables, self.projections = prop, tables, projections
        self.recorder = tables.recorder()
        self.reads: dict[Read, Sequence[Read]] = {}
        """All that the property has read, each with its orbit under symmetry."""
        self._tree = ResultTree()
        self._traced = 0
        """The number of evaluations that were traced, plus penalties."""
        self.evaluations = 0
        """How often the property has been evaluated."""
        self.shown: KeyFields = []
        self.renamed_fields: dict[tuple[int, bool], KeyFields] = {}
        """The key fields under each permutation; see ``property_orbits.py``."""
        self.image_fields: tuple[Images, KeyFields, Numbering] | None = None
        """The key fields for the numbering of ``Images``, and the numbering of actions by what it reads of them."""
        self._revision = (0, 0)
        """The encoding and the number of parts for which the cache is valid."""
        self.symmetric: set[Hashable] = set()
        """Under a large symmetry group: the views whose whole orbit is known to have one result."""
        self.views = 0
        """The number of views evaluated for that."""
        self.is_sampled = False
        """Whether the budget is used up, so that only some permutations are tried."""
        self.clear()

    def clear(self) -> None:
        """Clear the cache."""
        self._answers = GrowingArray(np.int8)
        self._answers.add([-1])  # the result for keys that are not in the cache
        self._known, self._layout = RowSet(1), RowLayout.of([])
        self._widen()
        self._clear_tree()

    def _clear_tree(self) -> None:
        self._tree.clear()
        self._covered: dict[Read, Fields] = {}

    def _widen(self) -> None:
        """Lay out the key fields again, so that all codes fit."""
        wider = RowLayout.of([len(seen.classes) + 1 for _, _, seen in self.shown], self._layout.words)
        self._known.rewrite(LayoutChange(self._layout, wider))
        self._layout, self._places = wider, [wider.place(at) for at in range(len(self.shown))]

    @property
    def key_layout(self) -> RowLayout:
        """The layout of the keys. They stay valid as long as this is the same object."""
        return self._layout

    def keys(self, place: Place, *seen: tuple[KeyFields, Cases]) -> Rows:
        """Return the cache key of each state or step.

        Args:
            place: returns the word, shift and mask of a part in the cases.
            seen: pairs of key fields and cases; their keys are concatenated.
        """
        while True:
            places = zip(self.shown, self._places, strict=True)
            if any(len(one.classes) > mask + 1 for (_, _, one), (_, _, mask) in places):
                self._widen()
            found = [keys for shown, cases in seen if (keys := self._keys(place, shown, cases)) is not None]
            if len(found) == len(seen):
                return found[0] if len(found) == 1 else np.concatenate(found)

    def _keys(self, place: Place, shown: KeyFields, cases: Cases) -> Rows | None:
        """Return the keys of some cases; None if new codes had to be computed, so that the caller must retry."""
        columns = [(kernel.address_of(rows), rows.shape[1]) for rows in cases]
        places = [(0, 0, -1) if side == MOVE else place(part) for side, part, _ in shown]
        key_fields: list[int] = []
        for (side, _, seen), source, (word, shift, _) in zip(shown, places, self._places, strict=True):
            key_fields += *columns[side], *source, word, shift, seen.reserve()
        keys, missing = kernel.keys(key_fields, len(cases[0]), self._known.words)
        if not missing:
            return keys
        for at in missing:
            side, _, seen = shown[at]
            word, shift, mask = places[at]
            values = cases[side][:, word] >> shift & mask
            seen.compute(list(set(values[seen.codes.take(values) < 0].tolist())))
        return None

    def known(self, rows: Rows) -> Numbers:
        """Return the cached result for each key; -1 where there is none."""
        answers: Numbers = self._answers.items.take(self._known.find(rows) + 1)
        return answers

    def learn(self, rows: Rows, answers: Numbers) -> None:
        """Cache some results."""
        self._answers.add(np.take(answers, self._known.add(rows)[1]))

    def refresh(self) -> None:
        """Update the key fields if a new part or encoding may change what the reads return."""
        tables = self._tables
        if self._revision != (revision := (tables.encodings, len(tables.model.parts))):
            growing = {read.part for read in self.reads if tables.grows(read)}
            if self._revision[0] == revision[0] and growing == {"messages"} and tables.symmetry is None:
                # A new channel is empty in all earlier states, so their results stay valid with its code 0.
                self.shown += [one for one in self._fields(self.reads) if one not in self.shown]
                self._widen()
                self._clear_tree()  # its paths do not test the new channel
            elif self._revision[0] != revision[0] or growing:
                self.symmetric = set()
                self._rebuild_fields()
            self._revision = revision

    def note(self, reads: Sequence[Read]) -> bool:
        """Record the property's reads. If any is new, clear the cache and return True."""
        symmetry, new = self._tables.symmetry, [read for read in reads if read not in self.reads]
        if symmetry is not None and any(
            read.part == "action" and read.field in WORDING_FIELDS for read in new
        ):
            symmetry.refute(f"'{self.prop.name}' reads {WORDING}")
        for read in new:
            # Under a permutation it reads the same of other nodes.
            orbit = [read] if symmetry is None else symmetry.alike(read)
            self.reads |= dict.fromkeys(orbit, orbit)
        if new:
            self.symmetric = set()
            self._rebuild_fields()
        return bool(new)

    def evaluate(self, inputs: Sequence[Case], traces: list[list[Read]] | None = None) -> Numbers | None:
        """Evaluate the property on decoded cases; return None if it reads something new, which clears the cache.

        The reads of each call are appended to ``traces``, if that is given.
        """
        answers, recorder, results = list[int](), self.recorder, _result_function(self.prop)
        known = len(recorder.reads)
        ask: Callable[..., int] = recorder.ask if traces is None else partial(self._trace, traces)
        with self._tables.time_limit:
            for worlds, action, is_renamed in inputs:
                try:
                    answers.append(ask(results, worlds, action))
                except ModelError as error:
                    if is_from_debugger(error):
                        raise
                    if not is_renamed:
                        # Repeat without recording, for a traceback through the user's own code.
                        plain = [self._tables.decode(world) for world in worlds]
                        results(*plain, *([] if action is None else [action]))
                        raise
                    answers.append(RAISED)
                if len(recorder.reads) > known and not recorder.reads.keys() <= self.reads.keys():
                    break
        self.evaluations += len(answers)
        return None if self.note(list(recorder.reads)) else np.array(answers, np.int8)

    # Results by the reads of single calls.

    @property
    def is_expensive(self) -> bool:
        """Whether the property has been evaluated often."""
        return self.evaluations >= MANY_EVALUATIONS

    @property
    def counted_evaluations(self) -> int:
        """The evaluations that count as work, which must not depend on what earlier searches left in the tables.

        Each new channel clears the tree of a property that reads messages, so the hits of such a tree count too.
        """
        is_growing = any(map(self._tables.grows, self.reads))
        return self.evaluations + (self._tree.hits if is_growing else 0)

    @property
    def should_trace(self) -> bool:
        """Whether tracing the next evaluations is likely to pay."""
        allowed = self._tree.hits // HITS_PER_TRACE + self.evaluations // EVALUATIONS_PER_TRACE
        return self.is_expensive and self._traced <= allowed

    def _trace(self, traces: list[list[Read]], *arguments: Any) -> int:
        """Like ``Recorder.ask``. It needs a new recorder, because a used one does not notice repeated reads."""
        recorder = self._tables.recorder()
        self._traced += 1
        try:
            result: int = recorder.ask(*arguments)
        finally:
            traces.append(list(recorder.reads))
            self.recorder.reads.update(recorder.reads)
        return result

    def evaluate_traced(self, inputs: Sequence[Case], keys: Rows) -> Numbers | None:
        """Like ``evaluate``; each result goes into the tree, where the next cases may find it."""
        results = []
        for case, key in zip(inputs, self._layout.unpacked(keys), strict=True):
            if (result := self._tree.find(key)) == NONE:
                traces: list[list[Read]] = []
                if (answers := self.evaluate([case], traces)) is None:
                    return None
                result = answers.item()
                self._add_trace(key, traces[0], result)
            results.append(result)
        return np.array(results, np.int8)

    def learn_traces(self, keys: Rows, traces: Iterable[Iterable[Read]], answers: Numbers) -> None:
        """Store results in the tree, each with all the reads on which it depends."""
        for key, reads, result in zip(self._layout.unpacked(keys), traces, answers.tolist(), strict=True):
            self._add_trace(key, reads, result)

    def _add_trace(self, key: Sequence[int], reads: Iterable[Read], result: int) -> None:
        if not self._tree.add(key, map(self._covered_by, reads), result):
            self._traced += USELESS_TRACE_PENALTY

    def recall(self, keys: Rows) -> None:
        """Cache the results that the tree has for some keys."""
        if self._tree:
            results = np.array(list(map(self._tree.find, self._layout.unpacked(keys))), np.int8)
            self.learn(keys[results != NONE], results[results != NONE])

    def _covered_by(self, read: Read) -> Fields:
        """Return the positions of the key fields for a read and its orbit."""
        if read not in self._covered:
            fields = set(self._fields(self.reads[read]))
            self._covered[read] = tuple(at for at, field in enumerate(self.shown) if field in fields)
        return self._covered[read]

    # Key fields.

    def _rebuild_fields(self) -> None:
        """Rebuild the property's key fields from its reads, and clear the cache."""
        self.shown, self.renamed_fields, self.image_fields = list(self._fields(self.reads)), {}, None
        self.clear()

    def _fields(self, reads: Iterable[Read]) -> Iterator[tuple[int, int, Projection]]:
        model = self._tables.model
        for read in reads:
            side = MOVE if read.part == "action" else read.world
            for part, seen in [(0, attribute(read.field))] if side == MOVE else self._tables.shown(read):
                if (key := (read._replace(world=0), part)) not in self.projections:
                    self.projections[key] = Projection(
                        model.actions if side == MOVE else model.parts[part].values, seen
                    )
                    if read.part == "messages":
                        self.projections[key].compute([0])  # the empty channel gets code 0
                yield side, part, self.projections[key]


def _result_function(prop: Property) -> Callable[..., int]:
    """Return a function that computes a property's result bits for a state, or for two states and an action."""
    if prop.kind in (PropertyKind.POSSIBLE, PropertyKind.RECOVERABLE, PropertyKind.ATOM):
        return lambda world: FOUND if prop.judge(world) is None else 0

    def results(*arguments: Any) -> int:
        if not prop.is_premise_met(*arguments):
            return 0
        return PREMISE if prop.judge(*arguments) is None else PREMISE | FOUND

    if prop.kind is PropertyKind.EVERY_STEP:
        return lambda before, after, action: results(before, action, after)
    return results
