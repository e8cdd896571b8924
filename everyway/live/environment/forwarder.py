"""Forwards a loopback port to a server's unix socket, for the test's subprocesses. It runs as a script.

The test and its actors do not need it, because the shim redirects their connections.
"""

import os
import socket
import sys
import threading
from contextlib import suppress


def _is_same_user(client: socket.socket) -> bool:
    """Return whether the client runs as this user. The servers ask for no password."""
    ends = [f":{address[1]:04X}" for address in (client.getpeername(), client.getsockname())]
    for table in ("/proc/net/tcp", "/proc/net/tcp6"):
        with suppress(FileNotFoundError), open(table) as lines:
            for fields in map(str.split, lines):
                # A socket that has been closed has inode 0, and is listed as root's.
                if [fields[1][-5:], fields[2][-5:]] == ends and fields[9] != "0":
                    return int(fields[7]) == os.geteuid()
    return False


def _copy(source: socket.socket, target: socket.socket) -> None:
    with suppress(OSError):
        while data := source.recv(1 << 16):
            target.sendall(data)
    with suppress(OSError):
        target.shutdown(socket.SHUT_WR)


def _forward(client: socket.socket, path: str) -> None:
    with client, socket.socket(socket.AF_UNIX) as server, suppress(OSError):
        if _is_same_user(client):
            client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            server.connect(path)
            answers = threading.Thread(target=_copy, args=(server, client), daemon=True)
            answers.start()
            _copy(client, server)
            answers.join()


def _accept(listener: socket.socket, path: str) -> None:
    listener.setblocking(True)
    while True:
        threading.Thread(target=_forward, args=(listener.accept()[0], path), daemon=True).start()


if __name__ == "__main__":
    threading.Thread(
        target=_accept, args=(socket.socket(fileno=int(sys.argv[1])), sys.argv[2]), daemon=True
    ).start()
    os.read(0, 1)  # returns when the session closes, or its process is killed
    os._exit(0)
