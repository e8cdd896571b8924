"""Headless Chromium, driven over a pipe with the DevTools protocol, so that no library is needed."""

from __future__ import annotations

import base64
import itertools
import json
import os
import shutil
import subprocess
import time
from pathlib import Path
from typing import Any, Self

PROGRAM = next(
    filter(None, map(shutil.which, ("chromium", "chromium-browser", "google-chrome", "chrome"))), None
)
KEYS = {"ArrowLeft": 37, "ArrowRight": 39, "Home": 36, "End": 35, "Escape": 27, "Tab": 9, "Enter": 13}


class Browser:
    """One page. Use it in a ``with`` block."""

    def __init__(self, width: int = 1400, height: int = 1000, theme: str = "light") -> None:
        self._numbers = itertools.count(1)
        self._width, self._height, self._theme = width, height, theme
        self.errors: list[str] = []
        """The errors that the page reported."""

    def __enter__(self) -> Self:
        import fcntl  # not on Windows, where this module is imported but its tests are skipped

        assert PROGRAM is not None
        to_browser, self._to = os.pipe()
        self._from, from_browser = os.pipe()

        def wired() -> None:
            # Chromium reads from fd 3 and writes to fd 4. Duplicate both ends to free descriptors above these
            # first, so that neither overwrites the other.
            ends = [fcntl.fcntl(end, fcntl.F_DUPFD, 5) for end in (to_browser, from_browser)]
            os.dup2(ends[0], 3)
            os.dup2(ends[1], 4)

        self._process = subprocess.Popen(
            [
                PROGRAM,
                "--headless=new",
                "--no-sandbox",
                "--disable-gpu",
                "--remote-debugging-pipe",
                "about:blank",
            ],
            preexec_fn=wired,
            close_fds=False,
            stderr=subprocess.DEVNULL,
        )
        os.close(to_browser)
        os.close(from_browser)
        self._left = b""
        self._session = ""
        (target,) = (one for one in self.send("Target.getTargets")["targetInfos"] if one["type"] == "page")
        attached = self.send("Target.attachToTarget", targetId=target["targetId"], flatten=True)
        self._session = attached["sessionId"]
        self.send("Runtime.enable")
        self.send("Page.enable")
        self.send("Log.enable")
        self.resize(self._width, self._height)
        features = [{"name": "prefers-color-scheme", "value": self._theme}]
        self.send("Emulation.setEmulatedMedia", features=features)
        return self

    def __exit__(self, *_: object) -> None:
        self._process.kill()
        self._process.wait()
        os.close(self._to)
        os.close(self._from)

    def send(self, method: str, **parameters: Any) -> dict[str, Any]:
        """Send a command and return its result."""
        number = next(self._numbers)
        command: dict[str, Any] = {"id": number, "method": method, "params": parameters}
        if self._session:
            command["sessionId"] = self._session
        os.write(self._to, json.dumps(command).encode() + b"\0")
        while (answer := self._read()).get("id") != number:
            if answer.get("method") == "Runtime.exceptionThrown":
                self.errors.append(json.dumps(answer["params"]["exceptionDetails"])[:500])
            elif answer.get("method") == "Log.entryAdded":
                self.errors.append(answer["params"]["entry"]["text"])
        if "error" in answer:
            raise RuntimeError(f"{method}: {answer['error']['message']}")
        result: dict[str, Any] = answer["result"]
        return result

    def _read(self) -> dict[str, Any]:
        while b"\0" not in self._left:
            piece = os.read(self._from, 1 << 16)
            if not piece:
                raise RuntimeError("the browser has ended")
            self._left += piece
        message, _, self._left = self._left.partition(b"\0")
        found: dict[str, Any] = json.loads(message)
        return found

    def resize(self, width: int, height: int) -> None:
        """Set the page size in pixels; a width below 600 emulates a phone."""
        size = {"width": width, "height": height, "deviceScaleFactor": 2 if width < 600 else 1.4}
        self.send("Emulation.setDeviceMetricsOverride", mobile=width < 600, **size)

    def open(self, address: Path | str) -> None:
        """Open a page, and wait until it shows something."""
        self.send("Page.navigate", url=f"file://{address}" if isinstance(address, Path) else address)
        for _ in range(200):
            if self("document.readyState === 'complete' && !!document.querySelector('h1')"):
                return
            time.sleep(0.05)
        raise RuntimeError(f"nothing to see at {address}: {self.errors}")

    def __call__(self, expression: str) -> Any:
        """Return the value of a JavaScript expression."""
        answer = self.send("Runtime.evaluate", expression=expression, returnByValue=True, awaitPromise=True)
        if "exceptionDetails" in answer:
            raise RuntimeError(answer["exceptionDetails"]["exception"].get("description", "failed"))
        return answer["result"].get("value")

    def press(self, *keys: str) -> None:
        """Press some keys, one after the other."""
        for key in keys:
            code = KEYS.get(key) or ord(key.upper())
            typed = "\r" if key == "Enter" else key  # without it Enter presses no button
            text = {"text": typed} if len(typed) == 1 else {}
            common = {"key": key, "windowsVirtualKeyCode": code}
            self.send("Input.dispatchKeyEvent", type="keyDown", **common, **text)
            self.send("Input.dispatchKeyEvent", type="keyUp", **common)

    def text(self, selector: str) -> str:
        """Return the text of the first element that a selector finds."""
        found: str = self(f"document.querySelector({json.dumps(selector)}).innerText")
        return found

    def picture(self) -> bytes:
        """Return a screenshot as PNG."""
        return base64.b64decode(self.send("Page.captureScreenshot", format="png")["data"])
