"""Extracts from the test's traffic on a connection what the actors rely on."""

from .resp import split_frames


class RedisHistory:
    """The handshake of one connection. The Lua scripts that it loads are added to ``scripts``."""

    def __init__(self, scripts: dict[bytes, None]) -> None:
        self._scripts = scripts
        self._input = b""
        self._handshake: dict[bytes, bytes] = {}

    def add(self, data: bytes) -> None:
        """Follow bytes that the client sent."""
        frames, self._input = split_frames(self._input + data)
        for words, raw in frames:
            if not isinstance(words, list) or len(words) < 2:
                continue
            name, action = words[0].lower(), words[1][:8].lower()
            if name in (b"hello", b"select") or (name, action) == (b"client", b"setname"):
                self._handshake[name] = raw
            elif name == b"eval" or (name, action) == (b"script", b"load"):
                self._scripts[words[1] if name == b"eval" else words[-1]] = None
            elif (name, action) == (b"script", b"flush"):
                self._scripts.clear()

    def requests(self) -> list[bytes]:
        """Return the requests that bring a new connection into the same state."""
        return list(self._handshake.values())
