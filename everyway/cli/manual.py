"""The manual as text, for ``everyway learn``."""

from __future__ import annotations

import re
from importlib import resources

from everyway.language import UsageError, did_you_mean

LESSONS = ("programs", "models", "calls", "shared-variables")
"""The pages that ``everyway learn`` prints by default."""
MOVED = {"frontiers": "library", "state-counts": "library"}
"""The current name of each page that had another name in a release."""
_LINK = re.compile(r"(!?)\[([^\]]*)\]\(([^)]*)\)")
_TAG = re.compile(r"</?(?:details|summary|iframe)\b[^>]*>")
"""HTML tags of the interactive runs, which only the website can show."""


def pages() -> list[str]:
    """Return the names of all pages."""
    files = resources.files("everyway.docs").iterdir()
    names = {file.name.removesuffix(".md") for file in files if file.name.endswith(".md")}
    return sorted(names - {"README", "reference"})  # the index, and the API that help() shows


def page(name: str = "") -> str:
    """Return a page as Markdown. Without a name, return the tutorial on writing models.

    Raises ``UsageError`` if there is no such page.
    """
    if not name:
        return "\n".join(map(page, LESSONS))
    name = MOVED.get(name, name)
    if name not in pages():
        raise UsageError(
            f"there is no page '{name}'.{did_you_mean(name, pages())} Pages: {', '.join(pages())}."
        )
    text = resources.files("everyway.docs").joinpath(f"{name}.md").read_text(encoding="utf-8")
    return _LINK.sub(_as_text, _TAG.sub("", text))


def _as_text(link: re.Match[str]) -> str:
    """Return a Markdown link as plain text. A link to another page becomes the command that prints it."""
    is_picture, words, target = link.groups()
    place = target.partition("#")[0]
    if is_picture:
        return f"({words})"
    if "://" in target:
        return f"{words} <{target}>"
    if place.endswith(".md") and "/" not in place and place.removesuffix(".md") not in LESSONS:
        return f"{words} (`everyway learn {place.removesuffix('.md')}`)"
    return words
