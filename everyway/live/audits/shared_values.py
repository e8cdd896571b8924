"""Finds values that several processes send, and that look generated although no server has supplied them.

Such a value may be an id from the import, even if it is hashed or held by a library. A new import decides that.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence

from ..actors.shared_ids import occurs_in
from ..control_links import LOCK_SUMMARY
from ..events import LiveEvent
from ..search.schedule import Move
from ..stores import StartingData

_WORD = re.compile(r"[0-9A-Za-z]{6,}")
_GENERATED = re.compile(r"\d{7,}|(?=.*\d)(?=.*[a-f])[0-9a-f]+|(?=.*\d)(?=.*[A-Za-z]).{10,}")
_SCRIPT_NAME = re.compile(r"(?i)\b(EVALSHA\w*|SCRIPT EXISTS) \w+")
_DIGITS_OF_ERA = 3
"""All Unix times within some weeks of the start share this many digits, whatever their unit."""


def find_shared_values(events: Sequence[LiveEvent], start: StartingData) -> dict[str, list[str]]:
    """Return each such value in a schedule, with the actor of each life that has sent it."""
    senders: defaultdict[str, set[tuple[str, int]]] = defaultdict(set)
    restarts: Counter[str] = Counter()
    received: set[str] = set()
    for event in events:
        actor = event.option.actor
        restarts[actor] += event.option.move is Move.RESTART
        for value in list_sent_values([event]) - received:
            senders[value].add((actor, restarts[actor]))
        # A server that only repeats a value has not supplied it.
        received.update(word for word in _WORD.findall(event.answer) if word not in senders)
    era = str(start.now)[:_DIGITS_OF_ERA]
    return {
        value: sorted(actor for actor, _ in lives)
        for value, lives in sorted(senders.items())
        if len(lives) > 1
        and not (value.isdigit() and value.startswith(era))
        and not occurs_in(start, re.compile(value.encode()))
    }


def list_sent_values(events: Iterable[LiveEvent]) -> set[str]:
    """Return the words in some requests and names of lock files that look generated."""
    sent = (event for event in events if event.server or event.summary == LOCK_SUMMARY)
    requests = (_SCRIPT_NAME.sub("", event.request) for event in sent)
    return {word for request in requests for word in _WORD.findall(request) if _GENERATED.fullmatch(word)}
