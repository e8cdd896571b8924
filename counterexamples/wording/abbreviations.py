"""Shortens the labels of calls with long arguments to the arguments in which they differ."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import Any

from attrs import frozen

from .metrics import common_prefix, cut

MAX_LABEL_CHARS = 26


@frozen
class Abbreviations:
    """Replaces long labels within a text."""

    pairs: tuple[tuple[str, str], ...] = ()
    """Each label with its short form, the longest label first."""

    def __call__(self, text: str) -> str:
        """Return a text with the short form of each label."""
        for label, short in self.pairs:
            text = text.replace(label, short)
        return text


def abbreviate(messages: Iterable[Any]) -> Abbreviations:
    """Return distinct short forms for the messages of production code, which list their arguments in ``_parts``."""
    groups: defaultdict[str, dict[str, Sequence[str]]] = defaultdict(dict)
    for message in messages:
        if hasattr(type(message), "_parts"):
            name, arguments = message._parts()
            groups[name][str(message)] = arguments
    pairs: list[tuple[str, str]] = []
    for name, group in groups.items():
        short = {
            label: _shorten(name, own, [one for other, one in group.items() if other != label])
            for label, own in group.items()
            if len(label) > MAX_LABEL_CHARS
        }
        texts = list(short.values())
        pairs += [
            (label, text)
            for label, text in short.items()
            if texts.count(text) == 1 and len(text) < len(label)
        ]
    return Abbreviations(tuple(sorted(pairs, key=lambda pair: -len(pair[0]))))


def _shorten(name: str, own: Sequence[str], others: Sequence[Sequence[str]]) -> str:
    """Keep the arguments that distinguish a call from the others, and further differing ones while they fit."""
    differences = [[at for at, one in enumerate(own) if one not in other[at : at + 1]] for other in others]
    kept: set[int] = set()
    for places in differences:
        if kept.isdisjoint(places):
            kept.update(places[:1])

    def label(places: set[int]) -> str:
        words = [name]
        for at in sorted(places):
            rivals = (other[at] for other in others if at < len(other) and other[at] != own[at])
            shared = max((common_prefix(own[at], rival) for rival in rivals), key=len, default="")
            words.append(cut(own[at], lambda text: len(text) <= MAX_LABEL_CHARS, shared))
        return " ".join(words).strip() + (
            "…" if len(places) < len(own) and not words[-1].endswith("…") else ""
        )

    for at in sorted({at for places in differences for at in places}) or range(len(own)):
        if not kept or len(label(kept | {at})) <= MAX_LABEL_CHARS:
            kept.add(at)
    return label(kept)
