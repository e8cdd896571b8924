"""The routes of the shim: the addresses that actors may connect to, by their index in the shared page."""

POSTGRES, POSTGRES_PORT, REDIS_PORT, REDIS_SOCKET, RECORDS, FIRST_SERVICE = range(6)
CONTROL = -1
"""Not an address: the channel on which an actor reports how it ended."""
FOREIGN = -2
"""Not an address: replaces the test's sockets that lead elsewhere. Sending on it is an error."""


def canonical(route: int) -> int:
    """Return ``POSTGRES`` for both addresses of that server, and any other route as it is."""
    return POSTGRES if route == POSTGRES_PORT else route
