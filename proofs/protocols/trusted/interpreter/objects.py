"""Objects and calls: the conversion of the model's constants, attributes, construction, and what a call runs.

Only what is listed here can be called: interpreted functions, the prelude, enums and records. So the interpreter never
runs the model's code on real objects, and it refuses any other library.
"""

import functools
import inspect
from collections.abc import Callable, Hashable, Iterator
from enum import Enum, EnumType
from functools import cache, partial
from types import BuiltinFunctionType, FunctionType, MethodType, ModuleType, UnionType
from typing import Any, NoReturn, get_args

from everyway.inspection.factories import default_factories
from everyway.inspection.references import defaults_of
from everyway.inspection.type_hints import signature_of
from everyway.invariants import Broken, Property
from everyway.invariants.consistency import EverSeen
from everyway.language import Map, Model, Step, World
from everyway.proofs.protocols.trusted import values
from everyway.proofs.protocols.trusted.paths import Paths, Raised, remembered
from everyway.proofs.protocols.trusted.terms import Term
from everyway.proofs.protocols.trusted.values import (
    Bag,
    Growing,
    Record,
    Stored,
    Unknown,
    Value,
    is_concrete,
    kind_of,
    listed,
    scalar,
)
from everyway.support.naming import order_key

from . import prelude
from .bags import Bags
from .classes import CHECKS, check_class, check_opaque_class, field_values, fields_of, is_record, type_checks
from .comparisons import Comparisons
from .formatting import Formatting
from .frames import Closure, Frame
from .hashing import check_hashable
from .node_names import NodeNames
from .operators import Operators
from .source import definition_of

Run = Callable[[Closure, tuple[Value, ...], dict[str, Value]], Value]
"""Runs a function's body with positional and named arguments."""
_UNCHANGED = (FunctionType, BuiltinFunctionType, ModuleType, Property, values.Opaque)
_CACHED_FUNCTION = type(functools.cache(len))
_TOTAL_METHODS = {
    "lower": str,
    "upper": str,
    "title": str,
    "strip": str,
    "replace": str,
    "join": str,
    "startswith": bool,
    "endswith": bool,
}
"""The methods of strings that never raise if they are given the right number of strings, with their result types."""
_signature = cache(signature_of)


class Objects:
    """Evaluates attributes and calls. ``read`` returns the value of a field in the current state."""

    def __init__(self, paths: Paths, names: NodeNames, run: Run, read: Callable[[Stored], Value]) -> None:
        self.paths, self._run, self._read = paths, run, read
        self.comparisons = Comparisons(paths, names)
        self.bags = Bags(paths, names, self.comparisons)
        self.operators = Operators(paths, names, self.comparisons, self.bags, self)
        self.formatting = Formatting(paths, self, read)
        self._closures: dict[FunctionType, Closure] = {}
        self._primitives: dict[str, Callable[..., Any]] = {
            "kind": kind_of,
            "known_type": values.known_type,
            "check_hashable": partial(check_hashable, paths),
        }
        """What the prelude can call as methods of ``kernel``."""
        for owner, methods in (
            (paths, "refuse unknown unmodelled"),
            (self.comparisons, "decides enumerated less require with_others"),
            (self.bags, "collected is_fixed items joined keyed merged ordered pairs shuffled size the"),
            (self.operators, "arbitrary_sum as_bool check_integer is_instance"),
            (self.operators, "range rounded select sort type_of"),
            (self.formatting, "formatted represented string"),
            (self, "attribute broken call_total evolved has_attribute name_of"),
        ):
            self._primitives |= {name: getattr(owner, name) for name in methods.split()}

    # Constants.

    def lift(self, value: Any) -> Value:
        """Return a Python object as a symbolic value."""
        kind = type(value)
        if isinstance(value, (Enum, EnumType)):
            check_class(value if isinstance(value, type) else kind)
        if values.is_atom(value) or isinstance(value, _UNCHANGED):
            is_nan = value != value  # the interpreter takes every atom to equal itself
            return self.paths.unknown("NaN", of_type=Hashable) if is_nan else value
        if isinstance(value, Model):  # its parameters would be constants, where the theorem lets them vary
            self.paths.refuse("a protocol with fixed parameters, used inside the model")
        if kind in (tuple, list, set, frozenset):
            members = value if kind in (tuple, list) else sorted(value, key=order_key)
            return self.bags.collected(kind, [self.lift(member) for member in members])
        if kind is dict:
            return listed(map(self.lift, value.items()), dict)
        if kind is Map:
            pairs = listed(map(self.lift, value.items()))
            return Bag(Map, pairs.generators, default=self.lift(value.default))
        if kind is range:
            return self.operators.range(value.start, value.stop, value.step)
        if kind is MethodType:
            return partial(self.call, self.lift(value.__func__), self.lift(value.__self__))
        if kind is EverSeen and not value.values:
            return self.call(EverSeen, self.lift(value.of))
        if kind is _CACHED_FUNCTION:
            return self.lift(value.__wrapped__)
        if is_record(kind):
            return Record(kind, {name: self.lift(part) for name, part in field_values(value).items()})
        check_opaque_class(kind)
        known_type = Hashable if _can_hash(value) else None
        return self.paths.unknown(f"a value of the type {kind.__name__}", of_type=known_type)

    def natively(self, function: Callable[..., Any], /, *arguments: Any, **named: Any) -> Value:
        """Apply a pure function of Python itself to concrete values. Its exception is one of the model."""
        try:
            result = function(*arguments, **named)
        except Exception as error:  # the methods of an enum may raise anything
            self.paths.fail(type(error).__name__)
        return self.lift(result)

    def storable(self, value: Value) -> Value:
        """Refuse to store an iterator. The interpreter evaluates it at once, and Python later and only once."""
        if kind_of(value) is Iterator:
            self.paths.refuse("a stored iterator; make a list of it")
        return value

    # Attributes.

    def attribute(self, value: Value, name: str, *, after: Value = None) -> Value:
        """Return an attribute. With ``after``, look only in the classes that follow it, as ``super()`` does."""
        if value is prelude.kernel:
            return partial(self._primitives[name])
        if name.startswith("__") and name not in ("__name__", *CHECKS):
            self.paths.refuse(f"the attribute .{name}")
        if isinstance(value, Record):
            return self._attribute_of_record(value, name, after)
        if isinstance(value, Growing) and value.kind is Step and name == "send":
            return partial(lambda to, message: self.operators.grown(value, name, [(to, message)]))
        kind = kind_of(value)
        if kind is None:
            return self.paths.unmodelled("", value)
        if isinstance(value, Bag) and kind is Map and name == "default":
            return value.default
        if (kind, name) in prelude.METHODS:
            return partial(self.call, prelude.METHODS[kind, name], value)
        if kind is str and hasattr(str, name):
            return partial(self.pure_method, value, name)
        if after is None and (isinstance(value, (Enum, type, ModuleType)) or kind in (type(None), str)):
            return self.natively(getattr, "" if kind is str else value, name)
        self.paths.refuse(f"the attribute .{name} of a {kind.__name__}")

    def _attribute_of_record(self, record: Record, name: str, after: Value) -> Value:
        if name in record.fields and after is None:
            value = record.fields[name]
            return self._read(value) if isinstance(value, Stored) else value
        if record.cls is World:  # its record has all the members that are modelled
            self.paths.refuse(f"the attribute .{name}")
        bases = record.cls.__mro__
        for base in bases if after is None else bases[bases.index(after) + 1 :]:
            if name in vars(base):
                return self._bound(vars(base)[name], record, name)
        self._missing(record, name)

    def _missing(self, record: Record, name: str) -> NoReturn:
        """Raise the model's exception, unless the record stands in for a class of everyway that has more fields."""
        if record.cls.__module__ == prelude.__name__:
            self.paths.refuse(f"the attribute .{name}")
        self.paths.fail("AttributeError")

    def _bound(self, member: Any, record: Record, name: str) -> Value:
        """Return a member of a class as the attribute of an instance. Other descriptors than these are refused."""
        if type(member) is property:
            return self.call(self.lift(member.fget), record)
        if isinstance(member, FunctionType):
            if (member.__module__, name) == ("collections", "_replace"):  # of a named tuple
                return partial(self.evolved, record)
            return partial(self.call, member, record)
        if type(member) in (staticmethod, classmethod):
            return self.lift(member.__get__(None, record.cls))
        if hasattr(type(member), "__get__"):
            self.paths.refuse(f"the attribute .{name} of a {record.cls.__name__}")
        return self.lift(member)

    def pure_method(self, value: Value, name: str, /, *arguments: Value, **named: Value) -> Value:
        """Call a method that changes nothing, of a string or of an unknown value."""
        given = [*arguments, *named.values()]
        if type(value) is str and is_concrete(*given):
            return self.natively(getattr(value, name), *arguments, **named)
        if kind_of(value) is None and Callable in map(kind_of, given):
            self.paths.refuse(f"a call that depends on {self.paths.why('', value)}")
        if values.are_strings(value) and name in _TOTAL_METHODS:
            self.natively(getattr("", name), *("" for _ in arguments), **dict.fromkeys(named, ""))
            if name == "join":
                given = [source.value for part in given for source in self.bags.members(part).generators]
            if not values.are_strings(*given):
                self.paths.may_raise(*given)
            return self.paths.unknown(f"the method .{name}", value, of_type=_TOTAL_METHODS[name])
        return self.paths.unmodelled(f"the method .{name}", value)

    def has_attribute(self, value: Value, name: Value) -> Value:
        """Return ``hasattr(value, name)``."""
        if type(name) is not str or not (isinstance(value, Record) or value is None):
            if not values.are_strings(name) or values.known_type(value) in (None, Hashable):
                self.paths.may_raise(value, name)  # it may be a property
            return self.paths.unknown("an attribute of such a value", value, name, of_type=bool)
        kind = kind_of(value)
        if isinstance(value, Record) and name in value.fields:
            return True
        member = inspect.getattr_static(kind, name, None)
        if isinstance(member, property):
            if self._may_raise(value, name):
                return self.paths.unknown(f"the property .{name}, which may raise", of_type=bool)
        elif hasattr(type(member), "__get__") and not (callable(member) or isinstance(member, classmethod)):
            self.paths.refuse(
                f"the attribute .{name} of a {kind.__name__}"
            )  # such as a slot, which may be empty
        return any(name in vars(base) for base in kind.__mro__)

    def _may_raise(self, value: Value, name: str) -> bool:
        known_failures = len(self.paths.failures)
        results = self.paths.explore(self.attribute, value, name)
        is_exact = all(not result.guard.doubt and kind_of(result.value) is not None for result in results)
        return len(self.paths.failures) > known_failures or not is_exact

    # Calls.

    def call(self, function: Value, /, *arguments: Value, **named: Value) -> Value:
        """Return the result of a call."""
        if callable(function) and function in prelude.FUNCTIONS:
            self._check_first_argument(function, arguments)
            substitute = prelude.FUNCTIONS[function]
            function = partial(self._primitives[substitute]) if isinstance(substitute, str) else substitute
        elif self.paths.is_declaring and _is_library(function):
            return self.paths.unknown(f"a result of {_name(function)}")
        if isinstance(function, partial):  # the model cannot make one: partial is not among the FUNCTIONS
            result = function(*arguments, **named)
            return scalar(result) if isinstance(result, Term) else result
        if isinstance(function, FunctionType):
            return self._run(self._closure(function), arguments, named)
        if isinstance(function, Closure):
            return self._run(function, arguments, named)
        if isinstance(function, EnumType):
            is_known = is_concrete(arguments) and not named
            return self.natively(function, *arguments) if is_known else self.paths.unmodelled("a member")
        if isinstance(function, type) and is_record(function):
            return self._construct(function, arguments, named)
        if isinstance(function, Unknown):
            self.paths.refuse(f"a call that depends on {function.why}")
        self.paths.refuse(f"a call of {_name(function)}")

    def _check_first_argument(self, function: Any, arguments: tuple[Value, ...]) -> None:
        accepts = prelude.FIRST_ARGUMENTS.get(function)
        if accepts is not None and arguments:
            kind = kind_of(arguments[0])
            if kind is None or not accepts(kind):
                self.paths.may_raise(arguments[0])

    def call_total(self, function: Value, argument: Value) -> Value:
        """Like ``call``, but refuse an exception. A ``StopIteration`` would silently end ``map`` or ``filter``."""
        try:
            return self.call(function, argument)
        except Raised:
            self.paths.refuse("map or filter with a function that may raise")

    @remembered
    def _closure(self, function: FunctionType) -> Closure:
        if function not in self._closures:
            defaults = {name: self.lift(default) for name, default in defaults_of(function).items()}
            self._closures[function] = Closure(definition_of(function.__code__), Frame(function), defaults)
        return self._closures[function]

    def name_of(self, function: Value) -> Value:
        """Return the name that a promise gets from its predicate."""
        if isinstance(function, partial) and function.args:  # a bound method
            function = function.args[0]
        if isinstance(function, Closure):
            name = getattr(function.definition, "name", "")
        else:
            name = getattr(function, "__name__", "")
        return str(name).strip("_").replace("_", " ") or self.paths.unknown("the name of a promise")

    # Records.

    def _construct(self, cls: type, arguments: tuple[Value, ...], named: dict[str, Value]) -> Value:
        names, signature, factories = fields_of(cls), _signature(cls), default_factories(cls)
        given = signature.bind(*arguments, **named).arguments
        for name in names:
            if name not in given and name in factories:
                given[name] = self.call(self.lift(factories[name]))
            elif name not in given:
                given[name] = self.lift(signature.parameters[name].default)
        return self.evolved(Record(cls, {name: self.storable(given[name]) for name in names}))

    def evolved(self, record: Value, /, **changes: Value) -> Value:
        """Return a record with other values in some fields, and run its checks, which cannot assign anything."""
        if not isinstance(record, Record):
            return self.paths.unmodelled("a copy of such a value", record)
        for name in sorted(changes.keys() - record.fields.keys()):
            self._missing(record, name)
        made = Record(record.cls, record.fields | changes)
        for name, classes in type_checks(record.cls).items():
            if not isinstance(made.fields[name], Stored):  # that was checked when it was written
                options = get_args(classes) if isinstance(classes, UnionType) else classes
                self.comparisons.require(self.operators.is_instance(made.fields[name], options), "TypeError")
        for name in CHECKS:
            if hasattr(record.cls, name):
                self.call(self.attribute(made, name))
        return made

    def broken(self, reason: Value, nodes: Value = ()) -> Record:
        """Return ``broken(reason, nodes)``."""
        return Record(Broken, dict.fromkeys(("reason", "nodes"), self.paths.unknown("a reason")))


def _can_hash(value: object) -> bool:
    try:
        hash(value)
    except TypeError:
        return False
    return True


def _name(function: Value) -> str:
    return str(getattr(function, "__name__", "this value"))


def _is_library(function: Value) -> bool:
    """Return whether a function makes a promise, an observer or a specification that the prover does not know."""
    is_model = isinstance(function, type) and issubclass(function, Model)
    return is_model or str(getattr(function, "__module__", "")).startswith("everyway.invariants")
