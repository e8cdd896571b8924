"""Turns actions into lookups and moves when some variables are split.

As in ``shared.py``, an action runs with the facts that have been looked up so far, and each fact that it misses adds a
lookup. Two operations get a cheaper encoding than one branch per combination of elements: ``len`` is a chain of lookups
that merges equal counts, and ``now.pick`` from a set is one move per element.

An entry is valid for all states whose elements were known when its action's lookups were built. When a new element
occurs, the actions that it could affect get new lookups.
"""

from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from contextlib import nullcontext
from functools import cache, partial
from typing import Any, Literal, NamedTuple

from everyway.explorer.control.time_limit import TimeLimit
from everyway.explorer.engines.tables.symmetry.symmetry import Symmetry
from everyway.explorer.engines.tables.transitions import TableMove, TransitionTables, continue_with
from everyway.explorer.renaming import rename_nodes
from everyway.language.semantics.behaviour import NeedsCell
from everyway.language.shared import Act, Shared, acts, outcomes
from everyway.language.variables import Now, run_with_each_pick
from everyway.support.naming import element_order_key, order_key

from .hooks import Picker
from .maps import ElementParts, EntryFor, MapView
from .rewriting import Instrumentation
from .variables import Elements, SplitVariables, elements_of, marker_of, view_of
from .views import CERTAIN, EVERY_ELEMENT, NeedsWholeValues, Reader, SetView, refuse


class Facts(NamedTuple):
    """What is known about a state at one point of an action's lookups."""

    values: Mapping[int, Any]
    """The values of some parts."""
    counts: Mapping[frozenset[int], int]
    """How many of some element parts are present."""
    picked: tuple[Any, ...] = ()
    """The elements that the action's first picks return."""


class _Missing(BaseException):
    """An action needs the values of some parts, how many of them are present, or which one of them is."""

    def __init__(self, parts: Sequence[int], need: Literal["values", "count", "which"] = "values") -> None:
        self.parts, self.need = parts, need


class _Fork(BaseException):
    """An action picks one of the present elements; ``options`` has the possible ones with their parts."""

    def __init__(self, options: list[tuple[Any, int]]) -> None:
        self.options = options


class _Outcome(NamedTuple):
    """The writes of an action for one combination of its remaining picks."""

    picks: tuple[int, ...]
    cells: dict[int, Any]
    elements: list[tuple[int, Any, bool]]
    """A cell, an element, and whether it is present afterwards."""


Result = list[_Outcome] | _Missing | _Fork


class _Run(Reader, Picker):
    """One evaluation of an action under some facts. It also stands in for ``now.pick``."""

    def __init__(
        self,
        variables: SplitVariables,
        elements: Elements,
        facts: Facts,
        dependencies: set[Hashable],
        may_fork: bool,
    ) -> None:
        self._variables, self._elements, self._facts, self._dependencies = (
            variables,
            elements,
            facts,
            dependencies,
        )
        self._may_fork, self._is_lazy = may_fork, True

    def is_present(self, part: int) -> Any:
        if part not in self._facts.values:
            raise _Missing([part])
        return self._facts.values[part]

    def element_of(self, part: int) -> Any:
        return self._variables.origins[part][1]

    def prefetch(self, parts: Iterable[int]) -> None:
        if missing := [part for part in parts if part not in self._facts.values]:
            raise _Missing(missing)

    def count(self, parts: Sequence[int]) -> int:
        if (known := self._facts.counts.get(frozenset(parts))) is not None:
            return known
        if all(part in self._facts.values for part in parts):
            return super().count(parts)
        raise _Missing(parts, "count")

    def find(self, parts: Sequence[int]) -> int | None:
        values = self._facts.values
        part = next(filter(values.get, parts), None)
        if part is None and not all(map(values.__contains__, parts)):
            raise _Missing(parts, "which")
        return part

    def depends_on(self, cell: int, element: object) -> None:
        self._dependencies.add((cell, element))

    def result(self, system: Shared, act: Act, instrumentation: Instrumentation) -> Result:
        """Run an action with views; if these do not suffice or it raises, with real values."""
        try:
            try:
                return self._outcomes(system, act, instrumentation)
            except NeedsWholeValues, Exception:
                self._is_lazy = False
            try:
                return self._outcomes(system, act, nullcontext())
            except Exception:
                list(outcomes(system, act, self._read))  # raises the same as a ``ModelError``, with its place
                raise
        except (_Missing, _Fork) as need:
            return need.with_traceback(None)

    def _outcomes(self, system: Shared, act: Act, context: Any) -> list[_Outcome]:
        def attempt(now: Now) -> None:
            self._now, self._picks_made = now, 0
            vars(now).update(pick=self, _write=self._write)
            getattr(system, act.name)(now, *act.arguments)

        with context:
            runs = list(run_with_each_pick(self._variables.declared, self._read, attempt))
        return [self._outcome(picks, now._writes) for picks, _, now in runs if now._writes]

    def _read(self, cell: int) -> Any:
        value, parts = self.is_present(cell), self._elements.get(cell)
        return value if parts is None else view_of(self, cell, value, parts, is_lazy=self._is_lazy)

    def _write(self, cell: int, value: Any) -> None:
        if self.is_speculating:
            refuse()
        if type(value) in (SetView, MapView) and cell in self._elements:
            self._now._writes[cell] = value
        else:
            Now._write(self._now, cell, frozenset(value) if type(value) is SetView else value)

    def __call__(self, options: Iterable[Any]) -> Any:
        if self.is_speculating:
            refuse()
        picked, self._picks_made = self._facts.picked[self._picks_made :], self._picks_made + 1
        if picked:
            if type(options) is not SetView:
                list(options)  # an iterator may have effects
            return picked[0]
        # Steps are ordered by their first pick, so only picks that precede all ordinary ones can fork.
        if type(options) is SetView and self._may_fork and self._picks_made == len(self._facts.picked) + 1:
            raise _Fork(sorted(options._items()[1], key=lambda option: element_order_key(option[0])))
        return Now.pick(self._now, options)

    def _outcome(self, picks: tuple[int, ...], writes: Mapping[int, Any]) -> _Outcome:
        outcome = _Outcome(picks, dict(writes), [])
        for cell, value in writes.items():
            if cell not in self._elements:
                continue
            if type(value) in (SetView, MapView):
                added, removed = self._changes(cell, value if type(value) is SetView else value._elements)
                if not self._variables.is_exact(cell, added):
                    refuse()
                outcome.cells[cell] = marker_of(value)
            else:
                elements, added = elements_of(value), frozenset()
                if elements is not None and self._variables.is_exact(cell, elements):
                    added, outcome.cells[cell] = elements, marker_of(value)
                self.depends_on(cell, EVERY_ELEMENT)
                removed = [element for element in self._elements[cell] if element not in added]
            outcome.elements.extend((cell, element, False) for element in removed)
            outcome.elements.extend((cell, element, True) for element in sorted(added, key=order_key))
        return outcome

    def _changes(self, cell: int, view: SetView) -> tuple[frozenset[Any], list[Any]]:
        """Return the elements to add to a cell, and those to remove from it, so that it equals a view."""
        parts = self._elements[cell]
        if view._cell == cell:
            for element in view._removed - parts.keys():
                self.depends_on(cell, element)
            return view._added, sorted(view._removed & parts.keys(), key=parts.__getitem__)
        self.depends_on(cell, EVERY_ELEMENT)
        items = view._items()[1]
        kept = {element for element, part in items if parts.get(element) == part}
        added = frozenset(element for element, _ in items if element not in kept and element in view)
        return added, [element for element in parts if element not in kept and element not in added]


class SplitActions:
    """The lookups of all actions of a model with split variables.

    Args:
        system: the model.
        model: its tables.
        variables: its split variables.
        instrumentation: the context in which its loops are instrumented.
        time_limit: returns the time limit of the current search.
        symmetry: the symmetry reduction in use, if any.
        may_fork: whether ``now.pick`` may fork by element. ``Act.picks`` lacks such picks, so nothing may read it.
    """

    def __init__(
        self,
        system: Shared,
        model: TransitionTables,
        variables: SplitVariables,
        instrumentation: Instrumentation,
        time_limit: Callable[[], TimeLimit],
        symmetry: Symmetry | None,
        *,
        may_fork: bool,
    ) -> None:
        self._system, self._model, self._variables = system, model, variables
        self._instrumentation, self._time_limit, self._symmetry = instrumentation, time_limit, symmetry
        self._may_fork = may_fork
        self._elements: Elements = {}
        """The elements that were known at the last ``update``."""
        self.parts_covered = 0
        """The number of parts at that time."""
        self._roots: dict[Act, int] = {}
        self._dependencies: dict[Act, set[Hashable]] = {}
        """For each action, the pairs of a cell and a new element that would invalidate its lookups."""
        self._put = cache(lambda part, number: model.add_lookup(part, lambda _: number))

    def update(self) -> list[int]:
        """Take in the new elements; return the first lookup of each action."""
        new = {origin for part, origin in self._variables.origins.items() if part >= self.parts_covered}
        new |= {(cell, EntryFor(one[0])) for cell, one in new if isinstance(one, tuple) and one}
        new |= {(cell, EVERY_ELEMENT) for cell, _ in new}
        self._elements = {cell: ElementParts(parts) for cell, parts in self._variables.elements.items()}
        self.parts_covered = len(self._model.parts)
        for act in acts(self._system):
            # With symmetry, an entry also stands for the renamed actions, whatever these depend on.
            if act not in self._roots or self._symmetry is not None or self._dependencies[act] & new:
                self._dependencies[act] = set()
                self._roots[act] = self._lazy_lookup(act, Facts({}, {}))
        return [self._roots[act] for act in acts(self._system)]

    def _lazy_lookup(self, act: Act, facts: Facts) -> int:
        """Return a lookup that leads to the same entry in every state."""
        entry = cache(partial(self._entry, act, facts))
        return self._model.add_lookup(0, lambda _: entry())

    def _run(self, act: Act, facts: Facts, dependencies: set[Hashable]) -> Result:
        run = _Run(self._variables, self._elements, facts, dependencies, self._may_fork)
        return run.result(self._system, act, self._instrumentation)

    def _entry(self, act: Act, facts: Facts) -> int:
        """Return the entry for an action under some facts: its moves, or the next lookup."""
        with self._time_limit():
            result = self._run(act, facts, self._dependencies[act])
            if self._symmetry is not None and not isinstance(result, _Missing):
                result = self._check_symmetry(self._symmetry, act, facts) or result
        if isinstance(result, _Fork):
            moves = (self._fork(act, facts, *option) for option in result.options)
            return self._model.add_moves(*filter(None, moves))
        if not isinstance(result, _Missing):
            return self._model.add_moves(*(self._move(act, outcome, facts) for outcome in result))
        unknown = [part for part in result.parts if part not in facts.values]
        if result.need == "which":
            return self._find(act, facts, unknown)
        if result.need == "count":
            return self._count(act, facts, frozenset(result.parts), unknown)
        return self._read(act, facts, unknown)

    def _read(self, act: Act, facts: Facts, parts: Sequence[int]) -> int:
        """Return the entry that looks up some parts, and then runs the action again."""
        if not parts:
            return self._entry(act, facts)
        part, values = parts[0], self._model.parts[parts[0]].values

        def evaluate(number: int) -> int:
            return self._read(act, facts._replace(values={**facts.values, part: values[number]}), parts[1:])

        return continue_with(self._model.add_lookup(part, evaluate))

    def _find(self, act: Act, facts: Facts, parts: Sequence[int], done: int = 0) -> int:
        """Return the entry that finds the present one of some exclusive parts, and then runs the action again."""

        def run(present: Sequence[int]) -> int:
            values = {**facts.values, **dict.fromkeys(parts, False), **dict.fromkeys(present, True)}
            return self._entry(act, facts._replace(values=values))

        def evaluate(bit: int) -> int:
            return run([parts[done]]) if bit else self._find(act, facts, parts, done + 1)

        return continue_with(self._model.add_lookup(parts[done], evaluate)) if done < len(parts) else run([])

    def _count(self, act: Act, facts: Facts, parts: frozenset[int], unknown: Sequence[int]) -> int:
        """Return the entry that counts the present ones among some parts, and then runs the action again."""

        @cache
        def after(done: int, count: int) -> int:
            if done == len(unknown):
                return self._entry(act, facts._replace(counts={**facts.counts, parts: count}))
            return continue_with(
                self._model.add_lookup(unknown[done], lambda bit: after(done + 1, count + bit))
            )

        return after(0, sum(facts.values.get(part, 0) for part in parts))

    def _fork(self, act: Act, facts: Facts, element: Any, part: int) -> TableMove | None:
        """Return the move in which an action picks an element if it is present; None if that never leads to a step."""
        facts = facts._replace(picked=(*facts.picked, element))
        if part == CERTAIN or facts.values.get(part):
            return TableMove(then=self._lazy_lookup(act, facts))
        if part in facts.values:
            return None
        facts = facts._replace(values={**facts.values, part: True})
        return TableMove(then=self._model.add_lookup(part, lambda bit: self._entry(act, facts) if bit else 0))

    def _move(self, act: Act, outcome: _Outcome, facts: Facts) -> TableMove:
        model, changes, puts = self._model, [], []
        writes = dict(outcome.cells)
        writes |= {self._variables.part_of(cell, element): bit for cell, element, bit in outcome.elements}
        for part, value in writes.items():
            if value is False and facts.values.get(part) is False:
                continue
            number = model.number(part, value)
            if part in facts.values:
                changes.append((part, model.parts[part].numbers[facts.values[part]], number))
            else:
                puts.append(self._put(part, number))
        return TableMove(Act(act.name, act.arguments, outcome.picks) if outcome.picks else act, changes, puts)

    # Symmetry. Facts and results are translated to the keys of their cells, which can be renamed.

    def _check_symmetry(self, symmetry: Symmetry, act: Act, facts: Facts) -> _Missing | None:
        """Check that an action commutes with all permutations; return what must be looked up first, if anything."""
        cells = self._variables.layout.cells
        values = frozenset((cells[part], value) for part, value in facts.values.items())
        counts = frozenset((frozenset(cells[part] for part in parts), n) for parts, n in facts.counts.items())
        needs = symmetry.check_act(
            act.name,
            (act.arguments, values, counts, facts.picked, self.parts_covered),
            partial(self._renamed_result, act.name),
            self._renamed_need,
        )
        return None if needs is None else needs.place  # type: ignore[return-value]

    def _part(self, cell: tuple[str, Hashable]) -> int:
        places = self._variables.layout.places[cell[0]]
        return places if isinstance(places, int) else places[cell[1]]

    def _renamed_need(self, need: _Missing, names: Mapping[str, str]) -> _Missing:
        cells = [self._variables.layout.cells[part] for part in need.parts]
        parts = [self._part((variable, rename_nodes(key, names))) for variable, key in cells]
        return _Missing(parts, need.need)

    def _renamed_result(
        self, name: str, arguments: Any, values: Any, counts: Any, picked: Any, _: int
    ) -> Sequence[Hashable] | NeedsCell:
        facts = Facts(
            {self._part(cell): value for cell, value in values},
            {frozenset(map(self._part, cells)): count for cells, count in counts},
            picked,
        )
        result, cells = self._run(Act(name, arguments), facts, set()), self._variables.layout.cells
        if isinstance(result, _Missing):
            return NeedsCell(result)  # type: ignore[arg-type]
        if isinstance(result, _Fork):
            return [(element, None if part == CERTAIN else cells[part]) for element, part in result.options]
        return [
            frozenset(
                [(cells[cell], value) for cell, value in outcome.cells.items()]
                + [(cells[cell], element, bit) for cell, element, bit in outcome.elements]
            )
            for outcome in result
        ]
