"""Says on which kinds of links dead messages can be removed without changing a verdict."""

from everyway.language.faults import Faults
from everyway.language.network import Network
from everyway.language.system import System
from everyway.language.transition_system import TransitionSystem
from everyway.support.naming import enumerated

SOUND_FAULTS = frozenset(
    {
        "losses",
        "duplicates",
        "crashes",
        "restarts",
        "partitions",
        "heals",
        "suspicions",
        "premature",
        "cuts",
        "wipes",
    }
)
"""The faults that are known not to revive a dead message, as one that alters messages would."""


def reducible_networks(
    system: TransitionSystem, faults: Faults | None = None
) -> tuple[frozenset[Network], str]:
    """Return the networks of a system that can be reduced; if there are none, also the reason.

    ``faults`` are the budgets of the search, if they are lower than those of the system.
    """
    if not isinstance(system, System):
        return frozenset(), "the model has no messages"
    if unknown := system.faults.other_than(SOUND_FAULTS):
        return frozenset(), f"it is not known to be sound under {enumerated(unknown)}"
    obstacles = {
        network: _obstacle(system, network, system.faults if faults is None else faults)
        for network in Network
        if network in system.networks
    }
    networks = frozenset(network for network, obstacle in obstacles.items() if not obstacle)
    return networks, "" if networks else next(iter(obstacles.values()))


def _obstacle(system: System, network: Network, faults: Faults) -> str:
    if network.is_ordered:
        return "on an ordered network an ignored message delays those behind it"
    if network is Network.SET:
        # Sending a message that is in the set already changes nothing, so it would not delay a timeout.
        return (
            "late timeouts on a set network depend on every message sent" if system.has_late_timeouts else ""
        )
    if system.has_late_timeouts and (faults.premature or system.clocked):
        return "a timeout can be premature while an ignored message is in flight"
    return ""
