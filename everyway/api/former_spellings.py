"""How earlier releases spelled the steps of library models that have been reworded since.

Stored schedules contain that text. When you reword a step or a message in ``models/``, add its former text here.
"""

import re

from everyway.language import System
from everyway.language.transition_system import TransitionSystem

_FORMER_TEXTS = {
    "everyway.models.two_phase_commit": {
        r"(times out(?: too soon)?): (?:ask for the decision|abort alone|commit alone)": r"\1: stop waiting",
        r"(restarts): (?:ask for the decision|abort alone|commit alone)": r"\1: recover",
    },
    "everyway.models.three_phase_commit": {
        r"(receives yes from [^:]+): precommit": r"\1: make all ready",
        r": precommit\b": ": make survivors ready",
        r": acknowledge\b": ": get ready",
    },
    "everyway.models.paxos": {r"(promise \d+), accepted": r"\1, has", r": count it": ": learn"},
    "everyway.models.acid": {r": grant a read lock": ": lock and read", r": record it": ": note"},
    "everyway.models.cap_register": {r": reply": ": tell"},
    "everyway.models.cluster": {r"\b(core|extra) job (\d)": r"\1 \2"},
    "everyway.models.leader_workers": {r": execute it": ": carry out"},
    "everyway.models.duel": {
        r"\bprepare (from|to)\b": r"ask \1",
        r"\baccept (from|to)\b": r"propose \1",
    },
    "everyway.models.raft_server": {
        r"request-vote term=(\d+)": r"vote for me in term \1",
        r"vote-granted term=(\d+)": r"yes, term \1",
        r"vote-denied term=(\d+)": r"no, term \1",
        r"append-entries term=(\d+) prev=(\d+) entries=(\d+)": r"append \3 after \2, term \1",
        r"heartbeat term=(\d+)": r"heartbeat, term \1",
        r" commit=(\d+)": r", committed \1",
        r"append-ok term=(\d+) match=(\d+)": r"same up to \2, term \1",
        r"append-rejected term=(\d+) prev=(\d+)": r"refused at \2, term \1",
        r": commit up to entry ": ": commit ",
        r": append a client's command": ": take command",
        r": deny its vote": ": vote",
        r": follow the leader": ": append",
    },
}
"""By the module that defines a class of nodes: patterns of today's text, each with its replacement, in order."""


def former_spelling(system: TransitionSystem, text: str) -> str:
    """Return the text that earlier releases stored for a step, given today's."""
    if not isinstance(system, System):
        return text
    modules = {base.__module__ for kind in system.node_classes for base in kind.__mro__}
    for module in sorted(modules & _FORMER_TEXTS.keys()):
        for pattern, former in _FORMER_TEXTS[module].items():
            text = re.sub(pattern, former, text)
    return text
