"""The HTML skeleton of every page, and the plain style of the claims page."""

from collections.abc import Iterable, Sequence

from .canvas import escaped
from .theme import page_colours

INLINE_SCRIPTS = "script-src 'unsafe-inline'"
_STYLE = """
:root { color-scheme: light dark }
body { font: 15px/1.5 system-ui, sans-serif; color: var(--ink); background: var(--background); margin: 2rem auto;
  padding: 0 1rem; overflow-wrap: anywhere }
.soft { color: var(--soft) } .bad { color: var(--fault) }
summary { cursor: pointer } .picture { overflow-x: auto }
img { margin: .6rem 0; max-width: max(100%, 44rem); height: auto }
"""


def html_page(title: str, style: str, body: str, *, allowed: Sequence[str] = ()) -> str:
    """Return a self-contained HTML page with the colours of ``theme.py``.

    Args:
        title: the page's title, as plain text.
        style: CSS.
        body: HTML.
        allowed: directives of the content security policy. Without any, the page can load nothing and run no script.
    """
    policy = "; ".join(["default-src 'none'", *allowed, "style-src 'unsafe-inline'"])
    lines = [
        "<!doctype html>",
        '<html lang="en">',
        "<head>",
        '<meta charset="utf-8">',
        '<meta name="viewport" content="width=device-width, initial-scale=1">',
        f'<meta http-equiv="Content-Security-Policy" content="{policy}">',
        f"<title>{escaped(title)}</title>",
        f"<style>{page_colours()}\n{style}</style>",
        "</head>",
        "<body>",
        body.rstrip(),
        "</body>",
        "</html>",
    ]
    return "\n".join(lines) + "\n"


def document(title: str, style: str, lines: Iterable[str]) -> str:
    """Return a page of text and embedded pictures, given its title, additional CSS, and its body as lines of HTML."""
    body = "\n".join(["<main>", *lines, "</main>"])
    return html_page(title, _STYLE + style, body, allowed=["img-src data:"])
