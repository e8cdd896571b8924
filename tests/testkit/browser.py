"""Headless Chromium, driven over a pipe with the DevTools protocol, so that no library is needed."""

import base64
import itertools
import json
import os
import shutil
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any, Self

import pytest

PROGRAM = next(
    filter(None, map(shutil.which, ("chromium", "chromium-browser", "google-chrome", "chrome"))), None
)
OPTIONS = (
    *("--headless=new", "--no-sandbox", "--disable-gpu", "--remote-debugging-pipe", "--no-startup-window"),
    # Chromium's own services cost time, and would use the network.
    *(
        "--no-first-run",
        "--disable-background-networking",
        "--disable-component-update",
        "--disable-extensions",
    ),
    # Each new window would render the popups of its address bar, which takes more than a second.
    "--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup,SpareRendererForSitePerProcess",
)
KEYS = {"ArrowLeft": 37, "ArrowRight": 39, "Home": 36, "End": 35, "Escape": 27, "Tab": 9, "Enter": 13}


class ProtocolError(RuntimeError):
    """Chromium could not carry out a command, for example because the page was being replaced."""


class Chromium:
    """A running Chromium, and the pipes to it."""

    def __init__(self) -> None:
        self._numbers = itertools.count(1)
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
                *OPTIONS,
            ],
            preexec_fn=wired,
            close_fds=False,
            stderr=subprocess.DEVNULL,
        )
        os.close(to_browser)
        os.close(from_browser)
        self._left = b""

    def close(self) -> None:
        self._process.kill()
        self._process.wait()
        os.close(self._to)
        os.close(self._from)

    def write(self, command: dict[str, Any]) -> int:
        """Send a command, and return the number that its answer will have."""
        number = next(self._numbers)
        os.write(self._to, json.dumps({"id": number, **command}).encode() + b"\0")
        return number

    def read(self) -> dict[str, Any]:
        """Return the next answer or event."""
        while b"\0" not in self._left:
            piece = os.read(self._from, 1 << 16)
            if not piece:
                raise RuntimeError("the browser has ended")
            self._left += piece
        message, _, self._left = self._left.partition(b"\0")
        found: dict[str, Any] = json.loads(message)
        return found


_shared: list[Chromium] | None = None
"""None, unless ``one_chromium`` is in use. Then it holds the module's Chromium once a test has needed it."""


@pytest.fixture(autouse=True, scope="module")
def one_chromium() -> Iterator[None]:
    """Let the tests of a module that imports this fixture share one Chromium, which takes seconds to start."""
    global _shared
    _shared = started = []
    yield
    _shared = None
    for chromium in started:
        chromium.close()


class Browser:
    """One page, which shares no storage with any other. Use it in a ``with`` block."""

    def __init__(self, width: int = 1400, height: int = 1000, theme: str = "light") -> None:
        self._width, self._height, self._theme = width, height, theme
        self._session = ""
        self.errors: list[str] = []
        """The errors that the page reported."""

    def __enter__(self) -> Self:
        if _shared == []:
            _shared.append(Chromium())
        self._chromium = _shared[0] if _shared else Chromium()
        self._context = self.send("Target.createBrowserContext")["browserContextId"]
        target = self.send("Target.createTarget", url="about:blank", browserContextId=self._context)
        self._session = self.send("Target.attachToTarget", targetId=target["targetId"], flatten=True)[
            "sessionId"
        ]
        self.send("Runtime.enable")
        self.send("Page.enable")
        self.send("Log.enable")
        self.resize(self._width, self._height)
        features = [{"name": "prefers-color-scheme", "value": self._theme}]
        self.send("Emulation.setEmulatedMedia", features=features)
        return self

    def __exit__(self, *_: object) -> None:
        if _shared:
            self._session = ""
            self.send("Target.disposeBrowserContext", browserContextId=self._context)
        else:
            self._chromium.close()

    def send(self, method: str, **parameters: Any) -> dict[str, Any]:
        """Send a command and return its result."""
        command: dict[str, Any] = {"method": method, "params": parameters}
        if self._session:
            command["sessionId"] = self._session
        number = self._chromium.write(command)
        # If two pages are open, an error counts for the one that is being driven.
        while (answer := self._chromium.read()).get("id") != number:
            if answer.get("method") == "Runtime.exceptionThrown":
                self.errors.append(json.dumps(answer["params"]["exceptionDetails"])[:500])
            elif answer.get("method") == "Log.entryAdded":
                self.errors.append(answer["params"]["entry"]["text"])
        if "error" in answer:
            raise ProtocolError(f"{method}: {answer['error']['message']}")
        result: dict[str, Any] = answer["result"]
        return result

    def resize(self, width: int, height: int) -> None:
        """Set the page size in pixels; a width below 600 emulates a phone."""
        size = {"width": width, "height": height, "deviceScaleFactor": 2 if width < 600 else 1.4}
        self.send("Emulation.setDeviceMetricsOverride", mobile=width < 600, **size)

    def open(self, address: Path | str) -> None:
        """Open a page, and wait until it shows something."""
        self.send("Page.navigate", url=f"file://{address}" if isinstance(address, Path) else address)
        is_drawn = "!!document.querySelector('h1') && !document.querySelector('#head:empty')"
        self.wait_for(f"document.readyState === 'complete' && {is_drawn}")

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

    def allow_downloads_and_clipboard(self, folder: Path) -> None:
        """Let the page use the clipboard, and save files in a folder."""
        context = {"browserContextId": self._context}
        self.send("Browser.setDownloadBehavior", behavior="allow", downloadPath=str(folder), **context)
        self.send(
            "Browser.grantPermissions",
            permissions=["clipboardReadWrite", "clipboardSanitizedWrite"],
            **context,
        )

    def wait_until(self, is_done: Callable[[], object], what: str = "") -> None:
        """Wait until a function returns a true value."""
        for _ in range(1200):
            if is_done():
                return
            time.sleep(0.05)
        pytest.fail(f"never true: {what or is_done}; errors: {self.errors}")

    def wait_for(self, condition: str) -> None:
        """Wait until a JavaScript expression is true. It has no value while one document replaces another."""

        def is_true() -> object:
            with suppress(ProtocolError):
                return self(condition)
            return False

        self.wait_until(is_true, condition)

    def is_in_view(self, selector: str) -> bool:
        """Return whether the first element of a selector is in the window from top to bottom, and not covered."""
        return self(f"""(() => {{
            const element = document.querySelector({json.dumps(selector)}), box = element.getBoundingClientRect()
            const x = box.left + Math.min(box.width / 2, 50)
            return [box.top + 3, box.bottom - 3].every((y) => element.contains(document.elementFromPoint(x, y)))
        }})()""")

    def drag(self, selector: str, *shares: float) -> None:
        """Press the mouse on an element, move it, and release it. The positions are shares of the element's width."""
        box = self(f"document.querySelector({json.dumps(selector)}).getBoundingClientRect().toJSON()")
        moves = [("mouseMoved", share) for share in shares[1:]]
        for kind, share in [("mousePressed", shares[0]), *moves, ("mouseReleased", shares[-1])]:
            place = {"x": box["left"] + share * box["width"], "y": box["top"] + box["height"] / 2}
            self.send("Input.dispatchMouseEvent", type=kind, button="left", buttons=1, clickCount=1, **place)

    def click(self, selector: str) -> None:
        """Click on the middle of an element with the mouse, after scrolling to it if it is not in view."""
        if not self.is_in_view(selector):
            self(f"document.querySelector({json.dumps(selector)}).scrollIntoView({{block: 'center'}})")
        self.drag(selector, 0.5)

    def double_click(self, selector: str) -> None:
        """Click twice on the place of an element. The first click may have replaced it before the second."""
        element = f"document.querySelector({json.dumps(selector)})"
        box = self(
            f"{element}.scrollIntoView({{block: 'nearest'}}); {element}.getBoundingClientRect().toJSON()"
        )
        place = {"x": box["left"] + box["width"] / 2, "y": box["top"] + box["height"] / 2}
        for count, kind in itertools.product((1, 2), ("mousePressed", "mouseReleased")):
            self.send("Input.dispatchMouseEvent", type=kind, button="left", clickCount=count, **place)

    def reload(self) -> None:
        """Reload the page, and wait until it shows something."""
        self("window.isOld = true")
        self.send("Page.reload")
        self.wait_for("!window.isOld && !!document.querySelector('#head h1')")

    def text(self, selector: str) -> str:
        """Return the text of the first element that a selector finds."""
        found: str = self(f"document.querySelector({json.dumps(selector)}).innerText")
        return found

    def picture(self) -> bytes:
        """Return a screenshot as PNG."""
        return base64.b64decode(self.send("Page.captureScreenshot", format="png")["data"])
