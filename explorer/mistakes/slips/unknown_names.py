"""Finds tests for a string that the model never stores, and class patterns with a field that the class lacks.

They are found in the source, so a handler or a condition that no run has reached is examined too.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from functools import cached_property
from types import FunctionType
from typing import Any

from attrs import evolve

from everyway.inspection.module_versions import is_users
from everyway.inspection.ownership import find_module, namespace_of
from everyway.inspection.references import imports_in_source
from everyway.inspection.source import current_source, source_of
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.language.finding import Basis, Finding
from everyway.language.purity.model_code import ModelCode
from everyway.language.transition_system import TransitionSystem, initial_nodes, model_of
from everyway.support.errors import did_you_mean

from .advice import describe_slip
from .assumptions import SLIP
from .comparisons import Conditions
from .flows import Expression, LoadedFile, flows_in
from .patterns import missing_field
from .running_code import functions_of_promise, functions_of_steps
from .stored import contained_in
from .strings import Strings


def find_unknown_names(
    system: TransitionSystem, promises: Sequence[Property], codes: Sequence[ModelCode], states: Sequence[Any]
) -> list[Finding]:
    """Return a notice for each such slip in the code that a check runs.

    Args:
        system: the system under check.
        promises: the promises under check.
        codes: the code of both.
        states: some reachable states.
    """
    source = _ModelSource(system, codes, states)
    if not any(source.slips_in(source.functions)):
        return []
    found = {slip: _notice(*slip) for slip in source.slips_in(functions_of_steps(system))}
    for prop in promises:
        for slip in source.slips_in(functions_of_promise(prop, system)):
            notice = found.setdefault(slip, evolve(_notice(*slip, prop), promises=()))
            if prop.kind is PropertyKind.POSSIBLE:  # a goal that was reached keeps its verdict
                found[slip] = evolve(notice, promises=None)
            elif notice.promises is not None:
                found[slip] = evolve(notice, promises=(*notice.promises, prop.name))
    return list(found.values())


def _notice(place: Expression, text: str, prop: Property | None = None) -> Finding:
    text = describe_slip(place.scope.file, place.node, text.removesuffix("."), prop)
    return Finding(SLIP, text, rests_on=Basis.SOURCE)


class _ModelSource:
    """The files of a model, with all protocols in them."""

    def __init__(self, system: TransitionSystem, codes: Sequence[ModelCode], states: Sequence[Any]) -> None:
        self._system, self._states = system, states
        self.functions = [function for code in codes for function in code.functions]
        self._owners = {type(model_of(system)), *map(type, initial_nodes(system).values())}
        self._classes = {cls for code in codes for cls in code.classes()}
        self._sources = {one: source_of(one.__code__) for one in self.functions}
        files = {
            source.name: LoadedFile(source, one.__globals__)
            for one, source in self._sources.items()
            if source
        }
        for base in (base for cls in self._owners for base in cls.__mro__):
            if (name := _file_of_model(base.__module__)) and name not in files:
                files[name] = LoadedFile(current_source(name), namespace_of(base))
        self._files = tuple(files[name] for name in sorted(files))
        self._flows = flows_in(self._files)

    def slips_in(self, functions: Iterable[FunctionType]) -> Iterator[tuple[Expression, str]]:
        """Yield the place and the description of each slip in some of the functions."""
        conditions = Conditions(self._flows, functions, self._owners)
        for place, cls in conditions.class_patterns():
            if text := missing_field(place.node, cls, self._flows.initialized | self._flows.changed):
                yield place, text
        for test in conditions.comparisons():
            if self._strings.rules_out(test) and not self._is_stored_elsewhere(test.text):
                hint = did_you_mean(test.text, self._strings.literals(test.operand) | self._sampled)
                yield test.place, f"tests for {test.text!r}, which the model never stores.{hint}"

    @cached_property
    def _strings(self) -> Strings:
        values = [value for file in self._files for value in file.names.values()]
        classes = self._classes | {value for value in values if issubclass(type(value), type)}
        definitions = {source.definition(one.__code__) for one, source in self._sources.items() if source}
        return Strings(self._flows, self._system, classes, definitions)

    @cached_property
    def _sampled(self) -> set[str]:
        """The strings in the states, and the names of the nodes and of the functions whose results they keep."""
        nodes = initial_nodes(self._system)
        production = ModelCode(code for node in nodes.values() for code in node._runs()).functions
        values = [*self._states[::-1], *nodes.values(), *nodes, *(one.__name__ for one in production)]
        return {one for one in contained_in(values) if type(one) is str}

    def _is_stored_elsewhere(self, text: str) -> bool:
        """Return whether a string may come from code that was not analysed, such as an imported module."""
        if text in self._sampled or None in self._sources.values():
            return True
        imported = {
            _file_of_model(module)
            for file in self._files
            for module in imports_in_source(file.source.text.encode(), file.names.get("__package__"))
        }
        others = imported - {"", *(file.source.name for file in self._files)}
        return any(re.search(f"['\"]{re.escape(text)}['\"]", current_source(file).text) for file in others)


def _file_of_model(name: str) -> str:
    """Return the file of a loaded module of the user's or of the library of models; otherwise an empty string."""
    module = find_module(name)
    is_of_model = is_users(module) or name.startswith("everyway.models.")
    return str(getattr(module, "__file__", "")) if is_of_model else ""
