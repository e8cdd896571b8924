"""Parses values as programs print them: Python's ``repr``, Go's ``%+v``, Java's ``toString`` and Rust's ``Debug``.

Such text is ambiguous: ``1`` may be a number or a string. So only the outermost level is parsed, and the parts remain
text until they are compared with a value of the model.
"""

import ast
import re
import warnings
from collections.abc import Iterator
from functools import lru_cache

from attrs import frozen

_QUOTED = r""""(?:[^"\\]|\\.)*+"|(?<!\w)'(?:[^'\\]|\\.)*+'"""
_TOKEN = re.compile(_QUOTED + r"|[-=]>|<(?=\w)|[\[\](){}>,]|\s+")
_CLOSERS = {"[": "]", "(": ")", "{": "}", "<": ">"}
_OPENING = re.compile(r"&?(?:\[\]|map\[\w+\](?=\w))?(?:([A-Za-z_][\w.$:]*)(?:@[0-9a-f]+)? ?)?(?=[\[({])")
_KEY = re.compile(rf"({_QUOTED}|<[^<>]*>|\([^()]*\)|[\w.@$-]+) ?(?:=>|=| -> |:(?!:))\s*")
_RUST_STRUCT = re.compile(r"\w+ \{ ")
_MEMBER = re.compile(r"<\w+\.(\w+): .*>|(?:\w+(?:\.|::))*[A-Z]\w*(?:\.|::)([A-Z]\w*)", re.S)


@frozen
class Printed:
    """A printed object or collection, such as ``State(phase=WAITING)`` or ``[P1 P2]``."""

    name: str
    """The name of its type, without a package; empty if it has none."""
    parts: dict[str, str] | list[str]
    """Its fields, or its items if they have no keys. Without any, an empty dict."""


def member_name(text: str) -> str:
    """Return the name of a printed enum member, or else the text.

    >>> member_name("<Phase.WAITING: 1>"), member_name("Phase.WAITING"), member_name("tx.abort")
    ('WAITING', 'WAITING', 'tx.abort')
    """
    match = _MEMBER.fullmatch(text)
    return match[1] or match[2] if match else text


def unquote(text: str) -> str:
    """Return the content of a string literal, or else the text."""
    if not text.startswith(("'", '"')) or not re.fullmatch(_QUOTED, text):
        return text
    if "\\" not in text:
        return text[1:-1]
    try:
        with warnings.catch_warnings(action="ignore"):  # for invalid escape sequences
            return str(ast.literal_eval(text))
    except ValueError, SyntaxError:
        return text


def separators(text: str, start: int = 0) -> Iterator[re.Match[str]]:
    """Yield the commas, spaces and unmatched closing brackets that lie outside of all brackets and quotes.

    Raises ``ValueError`` at the end of the text if a bracket is still open.
    """
    expected: list[str] = []
    for match in _TOKEN.finditer(text, start):
        token = match[0]
        if token in _CLOSERS:
            expected.append(_CLOSERS[token])
        elif expected:
            if token == expected[-1]:
                expected.pop()
        elif token in ("]", ")", "}", ",") or token.isspace():
            yield match
    if expected:
        raise ValueError(f"'{expected[-1]}' is missing")


@lru_cache(maxsize=1 << 12)
def parse_printed(text: str) -> Printed | None:
    """Parse the outermost level of a printed object or collection; return None for any other text.

    >>> parse_printed("&{Phase:waiting Votes:[P1 P2]}").parts
    {'Phase': 'waiting', 'Votes': '[P1 P2]'}
    >>> parse_printed("shop.Vote[term=3, granted=true]")
    Printed(name='Vote', parts={'term': '3', 'granted': 'true'})
    """
    text = text.replace(":struct {}{}", ":{}").replace("]struct {}{", "]struct{")  # a set in Go
    opening = _OPENING.match(text)
    if opening and text.endswith(_CLOSERS[text[opening.end()]]):
        name, content = re.split(r"[.$:]", opening[1] or "")[-1], text[opening.end() + 1 : -1]
        if "]" in opening[0] and text.endswith("}"):  # Go names the type of the items
            name = ""
    elif re.match(r"\w+=", text):  # as pydantic and logback print fields
        name, content = "", text
    else:
        return None
    try:
        parts = _split(content.strip().removesuffix(","))
    except ValueError:
        return None
    return None if parts is None else Printed(name, parts)


def _split(text: str) -> dict[str, str] | list[str] | None:
    """Split the content of brackets at its commas or, as Go prints it, at its spaces."""
    cuts = list(separators(text))
    if any(cut[0] in "])}" for cut in cuts):
        return None
    commas = [cut for cut in cuts if cut[0] == ","]
    if not commas and _KEY.match(text):  # a string in a field may have spaces
        cuts = [cut for cut in cuts if _KEY.match(text, cut.end())]
    for own in [commas] if commas else [commas, cuts]:
        starts, ends = [0, *(cut.end() for cut in own)], [*(cut.start() for cut in own), len(text)]
        items = [text[start:end].strip() for start, end in zip(starts, ends, strict=True)] if text else []
        keys = [_KEY.match(item) for item in items]
        fields = {unquote(key[1]): key.string[key.end() :] for key in keys if key}
        if len(fields) == len(items) and not any(map(_has_further_field, fields.values())):
            return fields
        is_one_item = not cuts or (len(cuts) == 1 and _RUST_STRUCT.match(text))
        if not any(keys) and (own or is_one_item):
            return items
    return None


def _has_further_field(value: str) -> bool:
    """Return whether the text of a field's value includes another field, because it was split in the wrong way."""
    starts = [0, *(cut.end() for cut in separators(value))]
    return any(re.match(r"[A-Za-z_]\w*(?:=|:(?![:/]))", value[start : start + 100]) for start in starts)
