"""The manual as text, for ``everyway learn``."""

from __future__ import annotations

import re
from importlib import resources

from everyway.language import UsageError, did_you_mean

LESSONS = ("programs", "models", "calls", "shared-variables")
"""The pages and sections that ``everyway learn`` prints by default."""
MOVED = {
    "bridge": "theories#bridges",
    "choosing": "README#choosing-how-to-check",
    "databases": "check-your-code#databases",
    "decision-diagrams": "big-searches#decision-diagrams",
    "frontiers": "library",
    "probability": "liveness#probability",
    "programs": "commands#for-programs-that-write-models",
    "refinement": "liveness#refinement",
    "state-counts": "library",
    "strength": "frontier#mutation-testing",
    "symbolic": "theories#symbolic-checking",
}
"""The page, or the section of a page, that has replaced each page of an earlier release."""
_SECTION_NAMES = {place: name for name, place in MOVED.items() if "#" in place}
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
    if name not in MOVED and name not in pages():
        suggestion = did_you_mean(name, [*pages(), *_SECTION_NAMES.values()])
        raise UsageError(f"there is no page '{name}'.{suggestion} Pages: {', '.join(pages())}.")
    file, _, anchor = MOVED.get(name, name).partition("#")
    text = resources.files("everyway.docs").joinpath(f"{file}.md").read_text(encoding="utf-8")
    if anchor:
        text = _section(text, anchor)
    return _LINK.sub(_as_text, _TAG.sub("", text))


def _section(text: str, anchor: str) -> str:
    """Return the second-level section of a page that a link with this anchor leads to."""
    for section in re.split(r"(?m)^(?=## )", text):
        title = section.partition("\n")[0].removeprefix("## ")
        if title.lower().replace(" ", "-") == anchor:
            return section.rstrip() + "\n"
    raise LookupError(f"the manual has no section #{anchor}")


def _as_text(link: re.Match[str]) -> str:
    """Return a Markdown link as plain text. A link to another page becomes the command that prints it."""
    is_picture, words, target = link.groups()
    place = target.partition("#")[0]
    if is_picture:
        return f"({words})"
    if "://" in target:
        return f"{words} <{target}>"
    if not place.endswith(".md") or "/" in place:
        return words
    name = _SECTION_NAMES.get(target.replace(".md#", "#"), place.removesuffix(".md"))
    return words if name in LESSONS else f"{words} (`everyway learn {name}`)"
