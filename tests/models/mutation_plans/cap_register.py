from testkit.library_copies import Case
from testkit.library_mutants import DirectedRun, Plan

OLD_ACKNOWLEDGEMENTS = """
    N2 read, N3 tell N2, N4 tell N2, N2 compare N3, N2 compare N4,
    N1 store N2, N3 store N2, N4 store N2, N5 store N2, N2 count N3, N2 count N4,
    N1 write,
    N2 read, N1 tell N2, N3 tell N2, N2 compare N1, N2 compare N3, N2 count N1, N2 count N5,
    N3 read, N4 tell N3, N5 tell N3, N3 compare N4, N3 compare N5, N4 store N3, N5 store N3, N3 count N4, N3 count N5
"""

PLAN = Plan(
    "cap",
    classes=["Replica", "ImpatientReplica"],
    cases=[
        Case(replicas=2, duplicates=1),
        Case(replicas=2, crashes=1, restarts=1),
        Case("returns", variant="cp", replicas=2, partitions=1),
        Case(variant="ca", replicas=2, duplicates=1),
        Case(reads=1, losses=1),
        Case(reads=1, crashes=1, restarts=1),
    ],
    directed={
        "Replica.count: guard message.request != self.asked": DirectedRun(
            "linearizable", Case(replicas=5, reads=5), OLD_ACKNOWLEDGEMENTS
        ),
    },
    survivors={
        "Replica.write: guard self.may_ask": "It only bounds the workload.",
        "Replica.read: guard not self.may_ask": "It only bounds the workload.",
        "Replica.compare: guard self.policy.read is ReadFrom.WRITE_BACK": "A write-back is safe under any policy.",
        "ImpatientReplica.stop_waiting: guard self.phase not in BUSY": "Refusing is safe, and cp may always refuse.",
        "ImpatientReplica.stop_waiting: guard self.policy.on_timeout is OnTimeout.REFUSE": "That is the variant cp.",
    },
)
