"""Recognises the model argument among the words of a command. ``explorer/resolvers/targets.py`` resolves it."""

from pathlib import Path

from everyway.explorer.resolvers.library_copies import edited_namesakes
from everyway.explorer.resolvers.targets import find_target, split_target, target_in, variant_of
from everyway.support.catalogue import library_name
from everyway.support.spelling import is_python_file

from .terminal import warn

__all__ = ["find_target", "may_be_target", "split_target", "target_in", "variant_of", "warn_of_edited_copy"]


def may_be_target(word: str) -> bool:
    """Return whether a word looks like a model rather than like an option or its value."""
    if library_name(word):
        return True
    place, kind = split_target(word)
    return not word.startswith("-") and (
        is_python_file(place) or (kind.isidentifier() and not place.isdigit())
    )


def warn_of_edited_copy(word: str, kind: type) -> None:
    """Warn if a word names a library model, although the current folder has an edited copy of one of its files."""
    if library_name(word) and (copies := edited_namesakes(kind, Path())):
        warn(
            f"'{word}' is the library's model, without your edits in {copies[0]}. To check a copy, give its "
            f"file name; `everyway show {word}` lists the files to copy.",
        )
