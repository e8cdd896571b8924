from testkit.library_copies import Case
from testkit.library_mutants import Plan

PLAN = Plan(
    "duel",
    classes=["Proposer", "Acceptor"],
    cases=[Case(proposers=1), Case(), Case(crashes=1)],
    survivors={
        "Proposer.begin: guard self.phase is Phase.IDLE": "Asking again is safe, but fills the network.",
        "Proposer.try_again: idle": "A proposer that gives up ends the duel, and the other wins.",
        "Acceptor.accept: send Refused": "A proposer that waits forever ends the duel, and the other wins.",
        "Acceptor.promised: volatile": "An acceptor that has forgotten its promise refuses every proposal.",
    },
    unbroken={
        "promises are kept": "No operator removes a refusal; test_edited_consensus.py does.",
    },
)
