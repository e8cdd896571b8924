"""The routes of the shim: the addresses that actors may connect to, by their index in the shared page."""

POSTGRES, REDIS_PORT, REDIS_SOCKET, RECORDS, FIRST_SERVICE = range(5)
CONTROL = -1
"""Not an address: the channel on which an actor reports how it ended."""
FOREIGN = -2
"""Not an address: replaces the test's sockets that lead elsewhere. Sending on it is an error."""
