"""The descriptions of promises as releases up to 0.11 included them in their digests. Later digests have none."""

import re

FORMER_WORDING = {
    "A node that has decided never changes its decision.": "A participant that has decided never changes its decision.",
    "Whenever no leader is up, one can still be elected, unless all candidates are down.": (
        "Whenever no leader is up, one can still be elected."
    ),
    "Every live receiver eventually delivers what a live node has sent or delivered, unless a partition lasts.": (
        "Every item is eventually delivered, unless a node stays down or the network stays partitioned."
    ),
}
"""The descriptions of shipped promises as stored digests have them. ``corrections.py`` lists changes of meaning."""


def as_in_release_0_11(description: str) -> str:
    """Return a description as that release digested it."""
    return FORMER_WORDING.get(description, description)


def as_in_release_0_10(description: str) -> str:
    """Return a description with straight quotes, even around a name that contains some."""
    return re.sub("“([^“”]*'[^“”]*)”", r"'\1'", as_in_release_0_11(description))
