"""The HTML skeleton shared by the frontier page and the claims page."""

from __future__ import annotations

from collections.abc import Iterable

from .canvas import escaped
from .theme import page_colours

_STYLE = """
:root { color-scheme: light dark }
body { font: 15px/1.5 system-ui, sans-serif; color: var(--ink); background: var(--background); margin: 2rem auto;
  padding: 0 1rem; overflow-wrap: anywhere }
.soft { color: var(--soft) } .bad { color: var(--fault) }
summary { cursor: pointer } .picture { overflow-x: auto }
img { margin: .6rem 0; max-width: max(100%, 44rem); height: auto }
"""


def document(title: str, style: str, lines: Iterable[str]) -> str:
    """Return a self-contained HTML page.

    Args:
        title: the page's title, as plain text.
        style: additional CSS.
        lines: the body, as HTML.
    """
    return "\n".join(
        [
            "<!doctype html>",
            '<html lang="en"><head><meta charset="utf-8">',
            '<meta name="viewport" content="width=device-width, initial-scale=1">',
            f"<title>{escaped(title)}</title><style>{page_colours()}{_STYLE}{style}</style></head><body><main>",
            *lines,
            "</main></body></html>",
            "",
        ]
    )
