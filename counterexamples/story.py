"""Describes each step of a trace as an English sentence."""

from __future__ import annotations

import re
from collections.abc import Collection
from typing import Any

from everyway.language.action import Action, Kind
from everyway.support.naming import enumerated, spaced

from .trace import Cause

_NO_VERBS = re.compile(
    r"(an?|all|as|at|by|for|from|in|is|it|no|nobody|not|nothing|of|on|the|they|to|was|with)\b"
)


def told(action: Any, *, with_writes: bool = True) -> str:
    """Return an action as a sentence without its full stop: the node, its trigger, and its reaction.

    For example "P1 receives prepare from C and votes yes". The action of a plain transition system is converted with
    ``str``. Diagrams pass ``with_writes=False``, because shared variables have their own column.
    """
    if not isinstance(action, Action):
        return capitalized(str(action))
    words = action.describe_event(in_prose=True)
    if action.kind is not Kind.OTHER:
        words += _verb_phrase(action.label, first=action.kind is Kind.CHOICE)
    reason = action.note.removeprefix("timeout: ")
    because = [reason] if reason and reason not in (action.label, "timeout") and reason not in words else []
    writes = [", ".join(map(str, action.writes))] if action.writes and with_writes else []
    if action.outcome and action.sent and action.label == spaced(action.handler):
        # The handler's alternative steps share one label, so distinguish them by what they send.
        writes.append(f"sends {enumerated(list(dict.fromkeys(str(one.message) for one in action.sent)))}")
    if because or writes:
        words += f" ({'; '.join(because + writes)})"
    if action.crashed:
        words += (
            f", but crashes before sending {action.unsent_description}" if action.unsent else ", and crashes"
        )
    return words


def _verb_phrase(label: str, *, first: bool = False) -> str:
    """Return a step's label as the predicate of a sentence. Handler names usually start with a verb."""
    phrase = conjugate(label)
    if not phrase:
        return ""
    return f": {label}" if phrase == label else f" {phrase}" if first else f" and {phrase}"


def conjugate(phrase: str) -> str:
    """Put the leading verb of a phrase into the third person; return other phrases unchanged.

    >>> conjugate("count vote"), conjugate("try again"), conjugate("be free"), conjugate("it is there already")
    ('counts vote', 'tries again', 'is free', 'it is there already')
    """
    found = re.fullmatch(r"([a-z]+)((?:[ :].*)?)", phrase)
    if found is None or _NO_VERBS.match(phrase):
        return phrase
    verb, rest = found.groups()
    irregular = {"be": "is", "have": "has"}
    if re.search(r"[^aeiou]y$", verb):
        verb = f"{verb[:-1]}ies"
    elif verb in irregular:
        verb = irregular[verb]
    else:
        verb += "es" if re.search(r"(s|x|z|ch|sh|o)$", verb) else "s"
    return verb + rest


def capitalized(words: str, names: Collection[str] = ()) -> str:
    """Capitalize the first word of a sentence, unless it is in ``names`` or is an identifier such as v1."""
    first = re.match(r"(a|[a-z][a-z'’-]+)(?![\w.(\[])", words)
    return words[:1].upper() + words[1:] if first and first[0] not in names else words


def calm(word: str, names: Collection[str] = ()) -> str:
    """Convert the upper-case words of a state label to sentence case, except for ``names``.

    >>> calm("PRECOMMITTED"), calm("CANDIDATE in term 2"), calm("TM HAS IT", ["TM"])
    ('Precommitted', 'Candidate in term 2', 'TM has it')
    """

    def convert(found: re.Match[str]) -> str:
        if found[0] in names:
            return found[0]
        return found[0].lower() if found.start() else found[0].capitalize()

    return re.sub(r"(?<![A-Za-z])[A-Z]{2,}(?![A-Za-z0-9])", convert, word)


def describe_write(cause: Cause) -> str:
    """Describe the value that a step wrote: "C's phase is committed", "B's queue is empty", "done[1] = 2"."""
    node, field, value = cause.node, cause.field, cause.value
    if cause.is_compared:
        if not cause.step:
            return f"{field} = {value} (no step changed it)"
        return f"{field} = {value}" + (" (no later step changed it)" if cause.is_lasting else "")
    if value in ("()", "{}"):
        value = "empty"
    if not field:
        return calm(f"{node} {value}", [node])
    if not node:
        return f"{field} = {value}"
    if value in ("yes", "no"):
        return f"{node}: {field} = {value}"
    held = re.fullmatch(r"\{([^:]+)\}|\(([^,:]+)\)", value)
    if held:
        return f"{node}'s {field} holds {held[1] or held[2]}"
    return f"{node}'s {field} {'=' if value.isdecimal() else 'is'} {value}"
