"""The run page: a self-contained HTML file in which the reader steps through runs and tries other steps.

``template.html``, ``style.css``, the scripts and the data are combined into one file. Colours come from ``theme.py``.
"""

import base64
import json
import re
import zlib
from collections.abc import Mapping, Sequence
from importlib import resources
from typing import Any

from everyway.counterexamples.drawing.document import INLINE_SCRIPTS, html_page
from everyway.support.printable import printable_lines

from .space import Space

__all__ = ["Space", "as_html", "as_json", "page_body", "page_style"]

SCRIPTS = ("run.js", "picture.js", "panel.js", "roles.js", "export.js", "page.js")
"""The scripts in dependency order. The page concatenates them into one module."""


def as_json(data: Any) -> str:
    """Return data as JSON for the page, with unprintable characters escaped as in every report."""
    return json.dumps(_printable(data), separators=(",", ":"))


def _printable(data: Any) -> Any:
    if isinstance(data, str):
        return printable_lines(data)
    if isinstance(data, Mapping):
        return {key: _printable(value) for key, value in data.items()}
    return [_printable(value) for value in data] if isinstance(data, (list, tuple)) else data


def as_html(data: Mapping[str, Any], *, is_served: bool = False) -> str:
    """Return the page as HTML.

    Args:
        data: what ``run.js`` reads: the tables of ``Space``, and a tab for each promise.
        is_served: whether the page may request further states from its server.
    """
    return html_page(
        f"{data['tabs'][data['chosen']]['title']} – everyway",
        page_style(),
        page_body([data]),
        allowed=["connect-src 'self'" if is_served else "connect-src 'none'", INLINE_SCRIPTS],
    )


def page_body(checks: Sequence[Mapping[str, Any]]) -> str:
    """Return the elements and scripts of the page. They need ``page_style`` and ``INLINE_SCRIPTS``.

    ``checks`` has the data of each check. The page shows the first, and a link to ``#run-2`` selects the second.
    """
    folder = resources.files(__name__)
    packed = zlib.compress(as_json(checks).encode(), 9)
    parts = {
        "SCRIPT": "\n".join(folder.joinpath(name).read_text(encoding="utf-8") for name in SCRIPTS),
        "DATA": base64.b64encode(packed).decode(),
    }
    template = folder.joinpath("template.html").read_text(encoding="utf-8")
    return re.sub(r"\b(SCRIPT|DATA)\b", lambda name: parts[name[0]], template)


def page_style() -> str:
    """Return the CSS of the run page, on which the pages of ``everyway.live`` build."""
    return resources.files(__name__).joinpath("style.css").read_text(encoding="utf-8")
