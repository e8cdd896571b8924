"""Compares logged values with the values of a model.

A comparison has three results. True: the log describes the value. False: it describes a different one. None: it cannot
be interpreted, which is evidence neither for nor against a run.
"""

import re
import sys
from collections.abc import Collection, Iterable, Mapping
from enum import Enum, Flag
from functools import lru_cache
from typing import Any

import attrs

from everyway.language import Map, Message, Node, NodeId
from everyway.language.node import is_managed_field, state_label
from everyway.recorded.plain_values import TYPE, plain

from .printed import Printed, member_name, parse_printed, unquote

Agreement = bool | None
NULLS = ("None", "null", "nil", "<nil>", "undefined", "Optional.empty")
PLACEHOLDERS = {
    *("", "0", "none", "null", "nil", "na", "nan", "nobody", "nothing", "nullopt", "nullptr"),
    *("absent", "empty", "missing", "unknown", "unset", "undecided", "unspecified"),
}
"""Values that a program may or may not use in place of None, as ``name_key`` returns them."""
_OPTIONALS = ("Optional", "OptionalInt", "OptionalLong", "Some")
_WRAPPERS = ("frozenset", "deque", "defaultdict", "OrderedDict", "Counter", "Map", "mappingproxy")
"""Types that print a collection as their last argument."""
_CONTAINERS = ("map", "set", "Set", "HashSet", "List", "Vector")
"""Types that print their items as arguments. The arguments of any other type may mean anything."""
_GO_NIL = re.compile(r"(?:\(\*|\[\]|map\[)[^,]*\(nil\)")
_MARKER = re.compile(r"\[(?:object )?([A-Z][A-Za-z]{2,}|redacted|truncated)\]")
"""Text that may be a list of one word, or stand for an omitted value, such as ``[Array]``."""
_NUMBER = re.compile(r"-?\d{1,100}(\.\d+)?([eE][-+]?\d+)?")
_OPAQUE = re.compile(r"[\[\](){}<>…]|\.\.\.|@[0-9a-f]+$|^0x[0-9a-f]+$|^%!|^\*+$|^b['\"]")
"""Marks of a printed object, an address, or a value that was shortened or redacted."""


@lru_cache(maxsize=1 << 12)
def name_key(name: str) -> str:
    """Return a name without case, hyphens, underscores and spaces.

    >>> name_key("pre-commit") == name_key("PreCommit")
    True
    """
    return re.sub(r"[\W_]+", "", name).lower()


def _all(results: Iterable[Agreement]) -> Agreement:
    found = set(results)
    return False if False in found else None if None in found else True


def _any(results: Iterable[Agreement]) -> Agreement:
    found = set(results)
    return True if True in found else None if None in found else False


class Comparison:
    """Compares JSON data, in which any part may be printed text, with values of one protocol.

    Args:
        nodes: the names of its nodes.
        messages: the names of its message classes.
        names: maps names within printed text to nodes.
        modules: the modules that define its classes.

    >>> compare = Comparison().compare
    >>> [compare(data, frozenset({"P1", "P2"})) for data in (["P2", "P1"], "[P1 P2]", "[P1]", "Votes@1b6d")]
    [True, True, False, None]
    """

    def __init__(
        self,
        nodes: Collection[NodeId] = (),
        messages: Iterable[str] = (),
        names: Mapping[str, NodeId] | None = None,
        modules: Iterable[str] = (),
    ) -> None:
        self._nodes = {node.lower(): node for node in nodes} | {node: node for node in nodes}
        self._messages = set(map(name_key, messages))
        self._names = names or {}
        self._records = [fields for module in modules for fields in _classes_in(module).values()]
        self._labels: set[str] = set()
        """The labels of the node states compared so far, without their numbers."""

    def parse(self, data: Any, *, is_collection: bool = False) -> Any:
        """Convert the outermost level of a printed object or collection to a dict or list; keep other data.

        With ``is_collection``, an object of a type that is not known to be a collection remains text.
        """
        printed = parse_printed(data) if isinstance(data, str) else None
        if printed is None:
            return data
        name, parts = printed.name, printed.parts
        is_nested = isinstance(parts, list) and parse_printed(parts[-1]) is not None
        if isinstance(parts, list) and (name in _OPTIONALS or (name in _WRAPPERS and is_nested)):
            return self.parse(self._rename(parts[-1]), is_collection=is_collection)
        known = _CONTAINERS if isinstance(parts, list) else (*_CONTAINERS, *_WRAPPERS)
        if is_collection and name and (name not in known or (is_nested and len(parts) == 1)):
            return data  # Set([1, 2]) may have one item or two
        if isinstance(printed.parts, dict):
            return {self._rename(key): self._rename(part) for key, part in printed.parts.items()}
        return [self._rename(part) for part in printed.parts]

    def _rename(self, text: str) -> str:
        return self._names.get(unquote(text), text)

    def compare(self, data: Any, value: Any) -> Agreement:
        """Return whether data describes a value. An object may list only some of its fields."""
        if type(data) is type(value) and type(data) in (str, int, bool, type(None)) and data == value:
            return True
        if isinstance(data, str):
            match data.startswith(_OPTIONALS) and parse_printed(data):
                case Printed(name, [inner]) if name in _OPTIONALS:
                    return self.compare(self._rename(inner), value)
            is_null = data in NULLS or _GO_NIL.fullmatch(data)
            if is_null and data.startswith(("[]", "map[")) and isinstance(value, (tuple, frozenset, Mapping)):
                return not value  # a nil slice or map is empty
            data = None if is_null and data != getattr(value, "name", None) else data
        if isinstance(value, Enum):
            return self._compare_member(data, value)
        if value is None:
            return data is None or (None if self._may_be_null(data) else False)
        if data is None:  # Go writes null for an empty slice or map
            return None if isinstance(value, Collection) and (not value or value in NULLS) else False
        if isinstance(value, (bool, int, float)):
            return _compare_number(data, value)
        if isinstance(value, str):
            return self._compare_text(data, value)
        if data == {} and isinstance(value, (set, frozenset, tuple, list)) and value:
            return None  # JavaScript writes this for any Set, and Go for a struct with private fields
        if isinstance(value, (set, frozenset, tuple, list, Mapping)):
            printed = parse_printed(data) if isinstance(data, str) and hasattr(value, "_fields") else None
            is_record = printed and name_key(printed.name) in _class_names(type(value))
            result = self._compare_collection(self.parse(data, is_collection=not is_record), value)
        elif attrs.has(type(value)):
            result = self._compare_object(data, value)
        else:
            return bool(data == value) or (isinstance(data, str) and str(value) == unquote(data)) or None
        if isinstance(data, str) and not result:
            is_marker = (word := _MARKER.fullmatch(data)) and self._rename(word[1]) not in self._nodes
            return None if is_marker or not _prints_unambiguously(plain(value)) else result
        return result

    def compare_label(self, label: str, node: Node) -> Agreement:
        """Return whether a label is that of a node in diagrams, or names the member of one of its enum fields."""
        self._labels.add(_without_numbers(state_label(node)))
        if name_key(label) in (name_key(state_label(node)), name_key(str(node))):
            return True
        values = (getattr(node, one.name) for one in attrs.fields(type(node)) if not is_managed_field(one))
        result = next((self.compare(label, one) for one in values if isinstance(one, Enum)), None)
        return False if result is None and _without_numbers(label) in self._labels else result

    def _may_be_null(self, data: Any) -> bool:
        if data and isinstance(data, dict):  # it may be an empty optional, unless it is a record of the model
            return not any(fields >= set(map(name_key, data)) for fields in self._records)
        if isinstance(data, list):
            return all(map(self._may_be_null, data))
        if not isinstance(data, str):
            return not data or data == -1
        text = member_name(unquote(data))
        return text == "-1" or name_key(text) in PLACEHOLDERS or bool(_OPAQUE.search(text))

    def _compare_member(self, data: Any, value: Enum) -> Agreement:
        """Compare by name, or else by value. A different number means nothing: the program may count differently."""
        kind = type(value)
        if isinstance(data, str):
            name = name_key(member_name(unquote(data)))
            for key in (name, name.removeprefix(name_key(kind.__name__))):  # Go and protobuf prefix the type
                members = [member for own, member in kind.__members__.items() if name_key(own) == key]
                if members or key == name_key(value.name or "0"):
                    return value in members or not members
        if self.compare(data, value.value):
            return True
        is_number = isinstance(data, (int, float)) or (isinstance(data, str) and _NUMBER.fullmatch(data))
        if is_number or isinstance(value, Flag):
            return None
        return False if data is None or any(self.compare(data, other.value) for other in kind) else None

    def _compare_text(self, data: Any, value: str) -> Agreement:
        if not isinstance(data, str):
            return str(data) == value or (False if type(data) is int and value.isdigit() else None)
        text = unquote(data)
        member = member_name(text)
        if text == value or (member != text and name_key(member) == name_key(value)):
            return True
        if value in self._nodes:
            node = self._nodes.get(member) or self._nodes.get(member.lower())
            return None if node is None else node == value
        may_be_constant = value.islower() and not text.islower() and name_key(text).endswith(name_key(value))
        is_unclear = may_be_constant or name_key(text) == name_key(value) or _OPAQUE.search(member)
        return None if is_unclear or value in map(unquote, text.split()) else False

    def _compare_collection(self, data: Any, value: Any) -> Agreement:
        if data in ({}, []):
            return not value
        if isinstance(value, Mapping):
            if not isinstance(data, dict):
                return None
            by_key = {str(plain(key)): one for key, one in value.items()}
            if data.keys() == by_key.keys():
                return _all(self.compare(data[key], by_key[key]) for key in data)
            if isinstance(value, Map):  # a program may list the default entries, which a Map omits
                absent = (key for key in data if key not in by_key and self._is_absent(key, value))
                is_default = {key: self.compare(data[key], value.default) for key in absent}
                if None in is_default.values():
                    return None
                if any(is_default.values()):
                    return self._compare_collection(
                        {key: data[key] for key in data if not is_default.get(key)}, value
                    )
            if self._may_be_a_wrapper(data, value):
                return None
            return self._compare_unordered([list(pair) for pair in data.items()], list(value.items()))
        if isinstance(value, (set, frozenset)):
            if isinstance(data, dict) and all(one in (True, "true", {}, "{}") for one in data.values()):
                if not value and not any(map(self._is_key, data)):
                    return None
                data = list(data)  # a set in Go
            return self._compare_unordered(data, value) if isinstance(data, list) else None
        if isinstance(data, dict) and hasattr(value, "_fields"):
            return self._compare_fields(data, value, value._fields)
        if not isinstance(data, list):
            return None
        if len(data) != len(value):
            return False if self._are_items(data, value) else None
        return _all(map(self.compare, data, value, strict=True))

    def _is_absent(self, key: str, keys: Iterable[Any]) -> bool:
        return all(self.compare(key, one) is False for one in keys)

    def _are_items(self, data: Iterable[Any], values: Collection[Any]) -> bool:
        """Return whether each part of the data can be interpreted as an item, so that their number is evidence."""
        if not values:
            return not any(one in ([], {}) or str(one).lstrip("'\"").startswith(("...", "…")) for one in data)
        return all(any(self.compare(one, value) is not None for value in values) for one in data)

    def _may_be_a_wrapper(self, data: dict[str, Any], value: Mapping[Any, Any]) -> bool:
        """Return whether an object may hold a mapping in one of its fields, instead of being that mapping."""
        if not value:
            return any(not self._is_key(key) and self._may_be_null(one) for key, one in data.items())
        return not (
            self._are_items(data, list(value)) and self._are_items(data.values(), list(value.values()))
        )

    def _is_key(self, text: str) -> bool:
        """Return whether a key is certainly no name of a field."""
        return text.lower() in self._nodes or not text.lstrip("$@").isidentifier()

    def _compare_unordered(self, data: list[Any], values: Collection[Any]) -> Agreement:
        if len(data) != len(values):
            return False if self._are_items(data, values) else None
        if all(type(one) is str for one in data) and set(data) == values:
            return True
        table = [[self.compare(one, value) for value in values] for one in data]
        return _all([*map(_any, table), *map(_any, zip(*table, strict=True))])

    def _compare_object(self, data: Any, value: Any) -> Agreement:
        kind: type = type(value)
        names = [one.name for one in attrs.fields(kind)]
        if isinstance(data, str):
            text = member_name(unquote(data))
            if name_key(text) == name_key(kind.__name__) or text == str(value):
                return True
            if (printed := parse_printed(text)) and isinstance(printed.parts, dict):
                data = ({TYPE: printed.name} if printed.name else {}) | self.parse(text)
            elif name_key(text) == name_key(str(value)):
                return True
            elif _without_numbers(text) == _without_numbers(str(value)):
                return False
            else:
                heads = (text, printed.name if printed else text.partition(" ")[0])
                return False if any(self._is_other_class(head, kind) for head in heads) else None
        if not isinstance(data, dict):
            return None
        name = data.get(TYPE)
        if TYPE in names and name_key(str(name)) != name_key(kind.__name__):
            name = None  # it is a field
        else:
            data = {key: one for key, one in data.items() if key != TYPE}
        if name is not None and self._is_other_class(str(name), kind):
            return False
        # A program may call its class differently, but then all fields must confirm it.
        is_named = name is None or name_key(str(name)) in _class_names(kind)
        has_all = bool(names) and set(map(name_key, data)) == set(map(name_key, names))
        is_known = is_named or (has_all and not isinstance(value, Message))
        return self._compare_fields(data, value, names) if is_known else None

    def _compare_fields(self, data: Mapping[str, Any], value: Any, names: Iterable[str]) -> Agreement:
        declared = {name_key(name): name for name in names}
        fields = ((declared.get(name_key(key), key), one) for key, one in data.items())
        return _all(
            self.compare(one, getattr(value, name)) if hasattr(value, name) else None for name, one in fields
        )

    def _is_other_class(self, name: str, kind: type) -> bool:
        """Return whether a name is that of a class of the model, and ``kind`` is no subclass of it."""
        key = name_key(name)
        return key not in _class_names(kind) and (
            key in self._messages or key in _classes_in(kind.__module__)
        )


def _compare_number(data: Any, value: float) -> Agreement:
    if isinstance(data, str):
        text = unquote(data)
        if number := _NUMBER.fullmatch(text):
            data = float(text) if number[1] or number[2] else int(text)
        elif re.fullmatch(r"0x[0-9a-f]{1,4}", text):  # unsigned in Go; a longer one may be an address
            data = int(text, 16)
        else:
            data = {"true": True, "false": False}.get(text.lower())
    if isinstance(value, bool):
        return bool(data == value) if data in (0, 1) else None
    return bool(data == value) if type(data) in (int, float) else None


def _without_numbers(text: str) -> str:
    return name_key(re.sub(r"\d+", "0", text))


def _prints_unambiguously(data: Any) -> bool:
    """Return whether no string within JSON data is empty or has a character that printed values use as a delimiter."""
    if isinstance(data, dict):
        return _prints_unambiguously([*data, *data.values()])
    if isinstance(data, list):
        return all(map(_prints_unambiguously, data))
    return not isinstance(data, str) or bool(re.fullmatch(r"[\w./+-]+", data))


@lru_cache(maxsize=1 << 8)
def _class_names(kind: type) -> frozenset[str]:
    return frozenset(name_key(one.__name__) for one in kind.__mro__[:-1])


def _classes_in(module: str) -> dict[str, set[str]]:
    """Return the attrs classes of a module, each with its fields."""
    members = getattr(sys.modules.get(module), "__dict__", {})
    classes = {name: one for name, one in members.items() if isinstance(one, type) and attrs.has(one)}
    return {name_key(name): set(map(name_key, attrs.fields_dict(one))) for name, one in classes.items()}
