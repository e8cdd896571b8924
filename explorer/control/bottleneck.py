"""Explains a slow search: names the part of the state that takes very many values, and says what to do.

The table engine calls the model for each value of a part, and looks up everything else. So it is slow when a part has
nearly as many values as there are states. The same holds for the values that a promise or an action reads.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

import attrs
from attrs import field, frozen

from everyway.language.network import Link
from everyway.support.naming import enumerated

MIN_VALUES = 1_000
"""A part with fewer values is no bottleneck. It is also the size of the sample from which fields are counted."""
MAX_STATES_PER_VALUE = 100
"""With more states per value, the calls of the model take a small share of the time."""
MAX_STATES_PER_EVALUATION, MIN_EVALUATIONS_PER_ENTRY = 20, 2
"""A promise dominates the time if it is evaluated this often, relative to the states and to the table entries."""
MAX_FIELDS = 3
"""Maximum number of fields that are named."""

BOUND_NUMBER = (
    "store only what the model compares, or limit its range with --bound. Nothing beyond that is checked"
)
BOUND_SEQUENCE = (
    "keep only what the model reads of it, such as the last item, or limit its length with --bound. Nothing "
    "beyond that is checked"
)
SUMMARIZE_SET = "keep only what the model reads of it, such as a count or a maximum, or use fewer elements"
SPLIT_VARIABLE = "declare one variable for each element or key, as in each(keys, False)"
RESET_FIELDS = "reset fields that are no longer needed, or use smaller parameters"
BOUND_MESSAGES = (
    "send fewer kinds of messages, or use --bound messages=3. Runs with more in flight are then not checked"
)
READ_LESS = "test fields with few values first, or use @every for one node at a time"
PICK_FIRST = "read fewer variables in one step; pick from all options first, and then test the one picked"
RESTRICT_PARTITIONS = (
    "name the nodes that may be cut off, as in --partitions 1:NAME. Other partitions are then not checked"
)


@frozen
class Bottleneck:
    """A part of the state whose many values make a search slow."""

    part: str
    values: int
    """Number of distinct values of the part."""
    fields: tuple[str, ...]
    """The fields that account for most of them; empty if the part has no fields."""
    advice: str
    is_link: bool = field(default=False, kw_only=True, eq=False)
    """Whether the part is the messages between two nodes."""

    @property
    def cause(self) -> str:
        """The part and its fields, as text."""
        noun = "field" if len(self.fields) == 1 else "fields"
        fields = f", mostly in the {noun} {enumerated(self.fields)}" if self.fields else ""
        return f"the search is slow because of {self.values:,} distinct values of {self.part}{fields}"

    def __str__(self) -> str:
        return f"{self.cause}: {self.advice}"


def is_bottleneck(values: int, states: int) -> bool:
    """Return whether a part with this many values dominates the time of a search with this many states."""
    return values >= MIN_VALUES and states <= MAX_STATES_PER_VALUE * values


def diagnose_promise(name: str, evaluations: int, states: int, entries: int) -> Bottleneck | None:
    """Return a promise as the bottleneck, if its evaluations outweigh the states and the table entries of a search."""
    if evaluations < max(MIN_VALUES, states / MAX_STATES_PER_EVALUATION, MIN_EVALUATIONS_PER_ENTRY * entries):
        return None
    return Bottleneck(f"what '{name}' reads", evaluations, (), READ_LESS)


def diagnose_action(name: str, calls: int, states: int) -> Bottleneck | None:
    """Return an action as the bottleneck, if it reads so much that few states share a call."""
    if calls < max(MIN_VALUES, states / MAX_STATES_PER_EVALUATION):
        return None
    return Bottleneck(f"what the action {name} reads", calls, (), PICK_FIRST)


def diagnose(part: str, count: int, sample: Sequence[Any], *, is_variable: bool) -> Bottleneck:
    """Return the bottleneck of a part that has ``count`` values, given a sample of them."""
    if part == "partition" and not is_variable:
        return Bottleneck(part, count, (), RESTRICT_PARTITIONS)
    is_channel = isinstance(sample[-1], Link)
    seen: defaultdict[str, set[Any]] = defaultdict(set)
    latest = {}
    for value in sample:
        for name, item in _message_fields(value) if is_channel else _fields(value):
            seen[name].add(item)
            latest[name] = item
    ranked = sorted(seen, key=lambda name: -len(seen[name]))
    most = len(seen[ranked[0]]) if ranked else 0
    # Otherwise the values are combinations of fields that have few values each.
    is_one_field = most**2 >= len(sample)
    named = [name for name in ranked if name and len(seen[name]) >= max(2, most / 4)][:MAX_FIELDS]
    if is_variable and _is_array(sample):
        return Bottleneck(part, count, (), SPLIT_VARIABLE)
    if is_one_field:
        advice = _advice(latest[ranked[0]], is_variable=is_variable and not named)
        return Bottleneck(part, count, tuple(named), advice, is_link=is_channel)
    if is_channel:
        return Bottleneck(part, count, (), BOUND_MESSAGES, is_link=True)
    return Bottleneck(part, count, tuple(named), RESET_FIELDS)


def _is_array(sample: Sequence[Any]) -> bool:
    """Return whether all values are plain tuples of one length, whose items each take few values."""
    if not all(type(value) is tuple and len(value) == len(sample[0]) for value in sample):
        return False
    return all(len(set(items)) ** 2 < len(sample) for items in zip(*sample, strict=True))


def _fields(value: Any, path: str = "") -> Iterator[tuple[str, Any]]:
    """Yield the innermost fields of nested records with their paths; any other value has the empty path."""
    if isinstance(value, tuple):
        names = list(getattr(value, "_fields", ()))
    elif attrs.has(type(value)) and not isinstance(value, Mapping):
        names = [field.name for field in attrs.fields(type(value)) if field.eq]
    else:
        names = []
    if not names:
        yield path, value
    for name in names:
        yield from _fields(getattr(value, name), f"{path}.{name}" if path else name)


def _message_fields(link: Link) -> Iterator[tuple[str, Any]]:
    # A link that grows without bound holds thousands of copies.
    for message in {id(envelope.message): envelope.message for envelope in link.content()}.values():
        yield from _fields(message, type(message).__name__)


def _advice(value: Any, *, is_variable: bool) -> str:
    if isinstance(value, (frozenset, Mapping)):
        return SPLIT_VARIABLE if is_variable else SUMMARIZE_SET
    return BOUND_SEQUENCE if isinstance(value, (tuple, str, bytes)) else BOUND_NUMBER
