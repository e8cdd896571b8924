"""Finds misspelt names that would otherwise be ignored.

Only near misses count, because any other name may exist with other parameters or in a variant.
"""

import ast
import difflib
import re
from collections.abc import Collection, Iterable, Iterator

import attrs

from everyway.inspection.mentions import is_attribute_used
from everyway.inspection.ownership import Owner, owner_of_class
from everyway.language.action import Action
from everyway.language.finding import Basis, Finding
from everyway.language.handler import handlers_of
from everyway.language.message import Envelope
from everyway.language.node import Node
from everyway.language.shared import Act, Shared, inherited_action_names
from everyway.language.system import System
from everyway.language.transition_system import TransitionSystem
from everyway.language.world import World

MIN_SIMILARITY = 0.85
_OF_ALL_MODELS = (
    "fairness",
    "promises",
    "variables",
    "interchangeable",
    "is_final",
    "state_constraint",
    "within_boundary",
    "may_be_unused",
)
_OF_PROTOCOLS = (
    "network",
    "links",
    "timeouts",
    "timing",
    "merges_copies",
    "assumes",
    "may_stay_down",
    "tones",
    "in_flight",
    "observers",
    "unused_at_this_size",
)
_NODE_NAMES = {
    (Envelope, "sender"),
    (Envelope, "to"),
    (Action, "node"),
    (World, "cut_links"),
    (World, "cut_off"),
}


def misspelt_declarations(system: TransitionSystem) -> Iterator[Finding]:
    """Yield a notice for each unused attribute of a model or a node that resembles one that everyway reads."""
    for cls, name, meant in misspelt_attributes(system):
        yield Finding(
            "misspelt-name",
            f"the name {name} in {cls.__name__} has no effect. Rename it to '{meant}'",
            rests_on=Basis.SOURCE,
        )


def misspelt_attributes(system: TransitionSystem) -> Iterator[tuple[type, str, str]]:
    """Yield the class, the name and the intended name of each such attribute."""
    classes: dict[type, Collection[str]] = {}
    if isinstance(system, System):
        classes[type(system.protocol)] = _OF_ALL_MODELS + _OF_PROTOCOLS
        classes.update(dict.fromkeys(system.node_classes, ("can_fail", "can_crash")))
    elif isinstance(system, Shared):
        classes[type(system)] = _OF_ALL_MODELS
    bases = {
        base: classes[cls] for cls in classes for base in cls.__mro__ if owner_of_class(base) is Owner.USER
    }
    for base, known in bases.items():
        used = set(attrs.fields_dict(base)) if attrs.has(base) else set()
        used |= inherited_action_names(base) if issubclass(base, Shared) else set()
        used |= {handler.name for handler in handlers_of(base)} if issubclass(base, Node) else set()
        for name in vars(base):
            meant = "" if name in used or name.startswith("_") else _near_miss(name, known)
            if meant and meant not in vars(base) and not is_attribute_used(name, bases):
                yield base, name, meant


def misspelt_name(field: str, owners: Iterable[type], written: ast.expr, system: TransitionSystem) -> str:
    """Return what is wrong with the names of nodes or actions that a field is compared with; may be empty."""
    known: set[str] = set()
    for owner in owners:
        if isinstance(system, Shared) and (owner, field) == (Act, "name"):
            known |= inherited_action_names(type(system))
        elif isinstance(system, System):
            if (owner, field) == (Action, "handler"):
                known.update(handler.name for cls in system.node_classes for handler in handlers_of(cls))
            elif (owner, field) in _NODE_NAMES or (issubclass(owner, Node) and field == "id"):
                known.update(system.roster.names)
    for part in getattr(written, "elts", [written]) if known else ():
        match part:
            case ast.Constant(str(name)) if meant := _near_miss(name, known):
                return f"names '{name}', which does not exist. Write '{meant}'"
    return ""


def _near_miss(name: str, known: Collection[str]) -> str:
    """Return the known name that a name is a misspelling of, or an empty string. Another number is no misspelling."""
    if re.sub(r"\d+", "", name) in {re.sub(r"\d+", "", one) for one in known}:
        return ""
    by_key = {one.lower(): one for one in sorted(known)}
    return next(
        (by_key[key] for key in difflib.get_close_matches(name.lower(), by_key, 1, MIN_SIMILARITY)), ""
    )
