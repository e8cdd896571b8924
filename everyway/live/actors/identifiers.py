"""Makes ``uuid.uuid1()`` repeat in actors. libuuid would ask its daemon, and keep a counter in a file."""

import os
import uuid

_MULTICAST = 1 << 40
"""Marks a node as random rather than a network address (RFC 9562, section 6.10)."""


def _generate_time_based() -> tuple[bytes, None]:
    # Actors share the clock, so only the node keeps their identifiers apart. The shim seeds os.urandom.
    node, sequence = int.from_bytes(os.urandom(6)) | _MULTICAST, int.from_bytes(os.urandom(2))
    return uuid.uuid1(node, sequence).bytes, None


def replace_libuuid() -> None:
    """Let ``uuid1`` and ``getnode`` depend on the virtual clock and the actor's seed only."""
    vars(uuid).update(
        _generate_time_safe=_generate_time_based, _has_stable_extractable_node=True, _last_timestamp=None
    )
