"""Starts a private Redis or Valkey server that listens on a unix socket only."""

import re
import shutil
import subprocess
from pathlib import Path

from everyway.language import UsageError

from ..server_process import ServerProcess
from ..shim import map_page
from .resp import Connection

SOCKET_NAME = "redis.sock"


def find_program() -> Path:
    """Return the server's program. Raises ``UsageError`` if it is not installed."""
    program = shutil.which("redis-server") or shutil.which("valkey-server")
    if program is None:
        raise UsageError(
            "Redis is not installed: neither redis-server nor valkey-server is on PATH. Install it with "
            "'apt install redis-server' or 'micromamba install -c conda-forge redis-server'."
        )
    return Path(program).absolute()


class RedisServer:
    """A running server, in a new ``folder`` and with the clock in the file ``page``."""

    def __init__(self, folder: Path, page: Path) -> None:
        program = str(find_program())
        folder.mkdir(mode=0o700)
        self.socket_path = folder / SOCKET_NAME
        # CLIENT LIST shows the socket's name, which must be the same for all copies of the server.
        command = [program, "--port", "0", "--unixsocket", SOCKET_NAME, "--save", ""]
        version = subprocess.run([program, "--version"], capture_output=True, text=True, check=False).stdout
        if not re.search(r"\bv=[0-6]\.", version):
            command += ["--enable-debug-command", "yes"]
        shared = map_page(page)
        attached = shared.attached
        self._process = ServerProcess(command, folder, page, "KILL")
        self.admin = self._process.wait_for(lambda: Connection(self.socket_path), shared, attached)
        # Keys then expire when they are accessed, as by expiry.py, instead of at some moment of real time.
        self.admin.call("DEBUG", "SET-ACTIVE-EXPIRE", 0)
        self._defaults = self._settings()

    def _settings(self) -> dict[bytes, bytes]:
        words = self.admin.call("CONFIG", "GET", "*")
        return dict(zip(words[::2], words[1::2], strict=True))

    def changed_settings(self) -> dict[bytes, bytes]:
        """Return the settings that differ from those at the start."""
        return {name: value for name, value in self._settings().items() if value != self._defaults[name]}

    def configure(self, changed: dict[bytes, bytes]) -> None:
        """Make ``changed_settings`` return this."""
        wanted = {name: self._defaults[name] for name in self.changed_settings()} | changed
        self.admin.pipeline([("CONFIG", "SET", *setting) for setting in wanted.items()])

    def stop(self) -> None:
        """Stop the server."""
        self.admin.close()
        self._process.stop()
