from testkit.library_copies import Case
from testkit.library_mutants import DirectedRun, Plan

PROPOSE_COMMIT = """
    R1 prepare, R2 prepare, A1 note R1, A1 note R2,
    L1 begin, A1 promise L1, A2 promise L1, L1 take_promise A1, L1 take_promise A2
"""
OUTBID = "L2 begin, A2 promise L2, A3 promise L2, L2 take_promise A2, L2 take_promise A3"
REUSE_BALLOT = "A3 promise L1, L1 take_promise A2, L1 take_promise A3"


def both_outcomes(steps, leader):
    """Return the run in which L1 proposes to commit, a leader proposes to abort in these steps, and both succeed."""
    commit = "A1 accept L1, A2 accept L1, L0 learn A1, L0 learn A2, R1 commit L0"
    abort = f"A2 accept {leader}, A3 accept {leader}, L1 learn A2, L1 learn A3, R2 abort L1"
    return DirectedRun("consistency", Case(leaders=3), f"{PROPOSE_COMMIT}, {steps}, {commit}, {abort}")


PLAN = Plan(
    "paxos-commit",
    classes=["ResourceManager", "Acceptor", "Leader"],
    cases=[
        Case(acceptors=1, leaders=1),
        Case(acceptors=1),
        Case(managers=1, acceptors=1, leaders=3),
        Case(managers=1, acceptors=1, crashes=1, restarts=1),
        Case(managers=1, crashes="1:leader", restarts=1),
    ],
    directed={
        "Acceptor.promise: guard prepare.ballot > self.promised": both_outcomes(
            f"{OUTBID}, A2 promise L1", "L2"
        ),
        "Acceptor.accept: guard accept.ballot >= self.promised": both_outcomes(OUTBID, "L2"),
        "Leader.begin: guard self.phase is Phase.LISTENING": both_outcomes(f"L1 begin, {REUSE_BALLOT}", "L1"),
        "Leader.take_promise: guard self.phase is not Phase.ASKING": both_outcomes(REUSE_BALLOT, "L1"),
    },
    survivors={
        "ResourceManager.commit: guard self.state is not RM.COMMITTED": "The further step changes nothing.",
        "ResourceManager.abort: guard self.state is not RM.ABORTED": "The further step changes nothing.",
        "Acceptor.note: guard self.accepted[vote.manager]": "A manager votes once, so the same vote is stored.",
        "Acceptor.accept: guard self.accepted != self.of(accept)": "Accepting again only repeats a message.",
        "Leader.promises: volatile": "The network repeats the promises.",
        "Leader.told: volatile": "The network repeats the acceptances.",
        "Leader.begin: guard self.ballot": "No acceptor promises ballot 0.",
        "Leader.learn: guard self.phase.is_over": "It announces the same outcome again.",
        "Leader.learn: guard told != self.told": "The further step changes nothing.",
    },
)
