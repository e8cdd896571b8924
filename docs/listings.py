"""Assembles the Python file that a reader has after following a page of the manual."""

import re

_LISTING = re.compile(r"^```(python|diff)\n(.*?)^```$", re.S | re.M)


def stages(page: str) -> list[str]:
    """Return the reader's file after each listing of a page."""
    found = []
    code = ""
    for language, listing in _LISTING.findall(page):
        code = apply_listing(code, language, listing)
        found.append(code)
    return found


def apply_listing(code: str, language: str, listing: str) -> str:
    """Append a ``python`` listing to the code, or apply a ``diff`` of one hunk.

    Raises ``ValueError`` unless the hunk matches exactly one place.
    """
    if language == "python":
        return f"{code}{listing}\n"
    lines = listing.splitlines()
    old = "".join(f"{line[1:]}\n" for line in lines if not line.startswith("+"))
    new = "".join(f"{line[1:]}\n" for line in lines if not line.startswith("-"))
    if code.count(old) != 1:
        raise ValueError(f"this diff matches {code.count(old)} places instead of one:\n{listing}")
    return code.replace(old, new)
