"""The built-in bridges, one per file, registered under the model names of ``everyway list``.

The mechanism that they are written with is in ``proofs/bridge/``.
"""

import importlib
from collections.abc import Mapping

from everyway.inspection.lazy_imports import resolved_variables
from everyway.language import Protocol
from everyway.proofs.bridge.mapping import Bridge
from everyway.proofs.language import Theory
from everyway.support.errors import UsageError, did_you_mean
from everyway.support.spelling import match_case

BRIDGES: Mapping[str, str] = {
    "2pc": "two_phase_commit:TwoPhaseCommitBridge",
    "gray-lamport": "gray_lamport:GrayLamportBridge",
    "paxos": "paxos:PaxosBridge",
    "raft": "raft:RaftBridge",
}
"""Maps a model's name to its bridge, as "module:class"."""


def bridge_from(model: str) -> type[Bridge]:
    """Return the built-in bridge for the model with this name.

    Raises ``UsageError`` if there is none.
    """
    model = match_case(model, BRIDGES)
    if model not in BRIDGES:
        raise UsageError(
            f"there is no bridge from '{model}'.{did_you_mean(model, BRIDGES)} There are bridges from "
            f"{', '.join(BRIDGES)}; name your own as path/to/file.py:Class."
        )
    module, _, name = BRIDGES[model].partition(":")
    found: type[Bridge] = getattr(importlib.import_module(f"{__name__}.{module}"), name)
    return found


def bridges_to(theory: type[Theory]) -> tuple[type[Bridge], ...]:
    """Return the bridges to a theory: the built-in ones, and those defined in the theory's own module."""
    known = [bridge_from(model) for model in BRIDGES]
    module = importlib.import_module(theory.__module__)
    values = resolved_variables(vars(module)).values()
    own = [kind for kind in values if isinstance(kind, type) and issubclass(kind, Bridge)]
    return tuple(kind for kind in (*known, *own) if getattr(kind, "theory", None) is theory)


def protocol_of(bridge: type[Bridge]) -> type[Protocol]:
    """Return the protocol class that a bridge maps from, without any variant."""
    protocol = type(bridge.instance()).textbook()
    assert issubclass(protocol, Protocol)
    return protocol
