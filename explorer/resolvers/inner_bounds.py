"""Validates a bound on a field inside a value, such as ``store.row.version``, and the type of a bounded value.

No declaration lists these, so they are looked up in the first states of the model.
"""

from collections.abc import Iterator
from contextlib import suppress
from itertools import islice
from typing import Any
lazy import logging

from everyway.language import EverywayError, Shared, System, UsageError, did_you_mean
from everyway.language.boundary import bound_of, own_boundary, parts_of
from everyway.language.semantics.runs import likely_steps
from everyway.language.transition_system import TransitionSystem

MAX_STATES = 500


def validate_inner_bounds(system: TransitionSystem) -> None:
    """Raise ``UsageError`` for a misspelt inner field. Warn of any other that is not seen, as it may appear later."""
    if not isinstance(system, System | Shared):
        return
    parts = parts_of(system)
    for name, _ in bound_of(system).limits:
        # The first test spares a valid bound the copy of the system.
        is_suspect = any(parts.has_no_size(name, state) for state in islice(system.initial(), 1))
        if is_suspect and all(parts.has_no_size(name, state) for state in _first_states(system)):
            _warn(f"'{name}' is a Boolean or the length of a number, so this limit bounds nothing.")
        for outer, inner in parts.inner_steps(name):
            seen: set[str] = set()
            for state in _first_states(system):
                seen.update(parts.inner_names(outer, state))
                if parts.occurs_in(inner, state):
                    break
            else:
                _report_unseen(outer, inner, sorted(seen))
                break


def _report_unseen(outer: str, inner: str, seen: list[str]) -> None:
    known = f" Known: {', '.join(seen)}." if seen else ""
    prefix = f"{outer}."
    fields = [name.removeprefix(prefix) for name in seen if name.startswith(prefix)]
    if hint := did_you_mean(inner.removeprefix(prefix), fields):
        raise UsageError(f"bound: the state has no part '{inner}'.{hint}{known}")
    _warn(f"the first states have no part '{inner}', so this limit may bound nothing.{known}")


def _warn(text: str) -> None:
    logging.getLogger("everyway").warning("bound: %s", text)


def _first_states(system: TransitionSystem) -> Iterator[Any]:
    """Yield up to ``MAX_STATES`` states in breadth-first order."""
    own = system.again() if isinstance(system, System) else system
    is_within = own_boundary(own)
    queue = list(islice(own.initial(), MAX_STATES))
    known = set(queue)
    for state in islice(queue, MAX_STATES):  # the list grows
        yield state
        with suppress(EverywayError):  # the search reports an error of the model, with its run
            if is_within is None or is_within(state):
                for _, after in likely_steps(own, state):
                    if after not in known:
                        known.add(after)
                        queue.append(after)
