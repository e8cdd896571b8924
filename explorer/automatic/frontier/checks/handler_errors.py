"""Keeps the automatic search going for a protocol whose only safety checks are in its handlers.

A failed ``assert``, like any exception in a handler, ends the check that meets it. But checks run only while a promise
is undecided, and the first witness decides a goal. An invariant that is always true is decided only by a full search.
"""

from attrs import evolve

from everyway.explorer.check import Check
from everyway.explorer.resolvers.implicit import ImplicitPromise
from everyway.invariants.machinery.property import PropertyKind
from everyway.language import System, World


def _is_reached_without_error(world: World) -> bool:
    return True


NO_HANDLER_FAILS = ImplicitPromise("no handler fails", PropertyKind.ALWAYS, _is_reached_without_error)


def with_handler_promise(check: Check) -> Check:
    """Add ``NO_HANDLER_FAILS`` to the check of a user's protocol that has no promise other than goals."""
    has_only_goals = all(prop.kind is PropertyKind.POSSIBLE for prop in check.properties)
    if has_only_goals and isinstance(check.system, System) and check.system.code.functions:
        return evolve(check, properties=[*check.properties, NO_HANDLER_FAILS])
    return check
