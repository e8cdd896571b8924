"""The command line that is stored with a search, and its translation from earlier releases into today's options."""

from collections.abc import Collection, Mapping, Sequence
from itertools import pairwise
from typing import Any

import attrs

from everyway.language.faults import names_a_budget
from everyway.support.catalogue import library_name

LAST_REVISION_TO_TRANSLATE = 15
"""The revision of release 0.17."""
REVISION_OF_0_18 = 16
"""Up to this revision, ``--pauses`` could only set a parameter, and a single check without a budget tried no faults."""
_REMOVED_ENGINES = ("plain", "tables")
_REMOVED_LIBRARY_PARAMETERS = ("inquiries", "retries")
_OPTIONS_THAT_SET_PARAMETERS = (
    "bound",
    "copies",
    "cuts",
    "lasting",
    "promise",
    "quick",
    "reduce",
    "strict",
    "wipes",
)
"""If the model had a parameter of the same name, each of these options set that parameter."""


@attrs.frozen
class StoredRequest:
    """The command that started a stored search."""

    words: Sequence[str]
    """The arguments of ``everyway check``; empty if the search was started from Python."""
    folder: str
    """The working directory."""
    spill: str
    """The folder of the states that were kept on disk; empty if there is none."""
    parameters: Collection[str]
    """The names of the model's parameters."""
    revision: int
    is_check_of_protocol: bool = False
    """Whether the search is a single check of a model that takes fault budgets."""

    @classmethod
    def read(cls, stored: Mapping[str, Any]) -> StoredRequest:
        """Return the request in a checkpoint's contents or a journal's first line, of any format."""
        request = stored.get("request", {})
        model = (stored.get("system") or stored.get("of", {})).get("model")
        return cls(
            request.get("words", []),
            request.get("folder", ""),
            request.get("spill") or "",
            model.get("parameters", ()) if isinstance(model, dict) else (),
            stored.get("provenance", {}).get("revision", 1),
            bool(stored.get("system", {}).get("bounds")),
        )


def current_words(request: StoredRequest) -> list[str]:
    """Return the arguments of ``everyway check`` that mean today what the stored ones meant when they were stored."""
    words = _with_current_options(request)
    has_budget = names_a_budget(word.partition("=")[0][2:] for word in words if word.startswith("--"))
    if words and request.is_check_of_protocol and request.revision <= REVISION_OF_0_18 and not has_budget:
        words += ["--crashes", "0"]
    return words


def _with_current_options(request: StoredRequest) -> list[str]:
    named = {word.partition("=")[0] for option, word in pairwise(request.words) if option == "--param"}
    own = {*request.parameters} - named
    yielded = ["pauses"] if request.revision <= REVISION_OF_0_18 and "pauses" in own else []
    if request.revision > LAST_REVISION_TO_TRANSLATE:
        return _translate(request.words, (), yielded) if yielded else list(request.words)
    removed = ["threads"]
    if any(map(library_name, request.words)):
        removed += _REMOVED_LIBRARY_PARAMETERS
    removed = [name for name in removed if name not in request.parameters]
    yielded += [name for name in _OPTIONS_THAT_SET_PARAMETERS if name in own]
    return _translate(request.words, removed, yielded)


def _translate(stored: Sequence[str], removed: Collection[str], yielded: Collection[str]) -> list[str]:
    words: list[str] = []
    remaining = list(stored)
    while remaining:
        word = remaining.pop(0)
        flag, equals, value = word.partition("=")
        name = flag.removeprefix("--")
        if flag == name or name not in (*removed, *yielded, "engine", "variant", "param"):
            words.append(word)
            continue
        if not equals:
            value = "yes" if not remaining or remaining[0].startswith("--") else remaining.pop(0)
        if name in yielded:
            words += ["--param", f"{name}={value}"]
        elif (name, value) == ("variant", "no-time-out") and "acid" in stored:
            words += [flag, "no-timeout"]
        elif not _is_removed(name, value, removed):
            words += [flag, value]
    return words


def _is_removed(option: str, value: str, removed: Collection[str]) -> bool:
    if option == "engine":
        return value in _REMOVED_ENGINES
    return (value.partition("=")[0] if option == "param" else option) in removed
