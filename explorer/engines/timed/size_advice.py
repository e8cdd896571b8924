"""Says what has made a search over zones too large, and what to try."""

from collections import Counter

from everyway.language.action import Kind
from everyway.support.naming import enumerated

from .zone_search import ZoneSearch

MANY_ZONES_PER_WORLD = 5
MIN_ZONES = 5_000
"""A smaller search has only had a low limit."""


def advice_on_size(search: ZoneSearch) -> str:
    """Return the likely cause and a remedy, given an unfinished search; empty if none stands out."""
    statistics, timing = search.statistics, search.bounds.timing
    if statistics.states < MIN_ZONES:
        return ""
    fired = Counter[str]()
    for action, times in statistics.action_counts.items():
        if (
            action.kind is Kind.TIMEOUT
            and not search.bounds.handler(action.node or "", action.handler).ends_calls
        ):
            fired[action.handler] += times
    if fired and statistics.states > MANY_ZONES_PER_WORLD * statistics.worlds:
        [(timer, _)] = fired.most_common(1)
        return f"too many timings, most of all of {timer}; try a longer period with --timeout-of {timer}=TIME"
    if not statistics.taken(Kind.HEAL):
        return ""
    fault = "partitions" if statistics.taken(Kind.PARTITION) else "cuts"
    remedies = [] if all(network.is_ordered for network in search.system.networks) else ["--network fifo"]
    remedies.append(f"{'a shorter ' if timing.length_of(fault) else ''}--lasting {fault}=TIME")
    remedies.append("a smaller --bound")
    return f"too many messages queue up while a link is down; try {enumerated(remedies, 'or')}"
