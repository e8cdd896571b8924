"""Finds attributes of a model that look like settings of a check, such as ``faults``, but that nothing reads."""

import inspect
from collections.abc import Collection, Iterator, Mapping
from types import MemberDescriptorType

from everyway.explorer.control.limits import Limits
from everyway.inspection.mentions import is_attribute_used
from everyway.inspection.ownership import Owner, owner_of_class
from everyway.language import Budget, Fairness, Faults, Network, Observer, Shared, System, Timeouts, Timing
from everyway.language.assumption import Assumption
from everyway.language.faults import FAULTS
from everyway.language.finding import Basis, Finding
from everyway.language.protocol import Protocol
from everyway.language.transition_system import TransitionSystem

from .misspellings import misspelt_attributes

_PASS_FAULTS = (
    "Delete it. Give fault budgets to the check, as in --losses 1, or limit them with "
    "assumes = (assume(...),)"
)
_ADVICE: dict[type, str] = {
    Faults: _PASS_FAULTS,
    Budget: _PASS_FAULTS,
    Limits: "Delete it. Give limits to the check, as in --max-states or limits=",
    Timing: "A protocol declares its time bounds as timing = Timing(...)",
    Network: "A protocol declares its networks as network or links",
    Timeouts: "A protocol declares when timeouts fire as timeouts",
    Fairness: "A model declares its fairness as fairness",
    Assumption: "A protocol lists its assumptions in assumes",
    Observer: "A protocol returns its observers from observers()",
}
"""For each type of setting, how to give it effect."""
_ADVICE_BY_NAME = {
    **dict.fromkeys(("faults", *FAULTS), _PASS_FAULTS),
    "limits": _ADVICE[Limits],
    "can_fail": (
        "Move can_fail = False to the class of each node that no fault may strike. Faults of that node and of its "
        "messages are then not checked"
    ),
    "can_crash": (
        "Move can_crash = False to the class of each node that never crashes. Its crashes are then not checked"
    ),
}
"""The same for attributes of a protocol whose value does not show that they are settings, such as properties."""
_READ_OF_PROTOCOLS = ("fairness", "network", "links", "timeouts", "assumes")


def unread_settings(system: TransitionSystem) -> Iterator[Finding]:
    """Yield a notice for each attribute of a model or node that holds a setting which has no effect."""
    misspelt = [name for _, name, _ in misspelt_attributes(system)]  # these have a notice of their own
    if isinstance(system, Shared):
        yield from _unread(system, ["fairness", *misspelt])
    elif isinstance(system, System):
        skipped = [*_READ_OF_PROTOCOLS, *misspelt]
        if system.protocol.declared_timing() is not None:
            skipped.append("timing")
        yield from _unread(system.protocol, skipped)
        for node in {type(node): node for node in system.start.values()}.values():
            yield from _unread(node, misspelt, also_read_by=type(system.protocol))


def _unread(owner: object, skipped: Collection[str], also_read_by: type = object) -> Iterator[Finding]:
    own_classes = _users_classes(type(owner))
    for name in dict.fromkeys(name for cls in own_classes for name in vars(cls)):
        advice = "" if name in skipped or name.startswith("__") else _advice(owner, name)
        if advice and not is_attribute_used(name, [*own_classes, *_users_classes(also_read_by)]):
            place = f"{type(owner).__name__}.{name}"
            yield Finding(
                "unread-setting",
                f"{place} has no effect, because nothing reads it. {advice}",
                rests_on=Basis.SOURCE,
            )


def _users_classes(cls: type) -> list[type]:
    return [base for base in cls.__mro__ if owner_of_class(base) is Owner.USER]


def _advice(owner: object, name: str) -> str:
    """Return how to give effect to an attribute that holds a setting, or several; empty for any other attribute."""
    value = inspect.getattr_static(owner, name)  # runs no property
    if isinstance(owner, Protocol) and name in _ADVICE_BY_NAME and name not in _parameter_names(owner):
        return _ADVICE_BY_NAME[name]
    if isinstance(value, MemberDescriptorType):
        value = getattr(owner, name, None)
    if name == "timing" and (isinstance(value, (str, Mapping)) or inspect.isfunction(value)):
        return _ADVICE[Timing] if hasattr(owner, "declared_timing") else ""
    if isinstance(value, (dict, frozendict)):
        value = list(value.values())
    items = value if isinstance(value, (tuple, list)) else [value]
    return next((advice for item in items for kind, advice in _ADVICE.items() if isinstance(item, kind)), "")


def _parameter_names(protocol: Protocol) -> set[str]:
    return {parameter.name for parameter in protocol.parameters()}
