"""The papers that the claims cite."""

REFERENCES = {
    "Abadi 2012": "The PACELC formulation of the trade-off between latency and consistency",
    "Angluin 1980": "Local and global properties in networks of processors",
    "Attiya et al. 1995": "Sharing memory robustly in message-passing systems",
    "Bailis et al. 2014": "Coordination avoidance in database systems (for CAP); "
    "Scalable atomic visibility with RAMP transactions (for isolation)",
    "Bernstein et al. 1987": "Concurrency Control and Recovery in Database Systems",
    "Brewer 2001": "Lessons from giant-scale services",
    "Brewer 2012": "CAP twelve years later",
    "Budhiraja et al. 1993": "The primary-backup approach",
    "Chandra & Toueg 1996": "Unreliable failure detectors for reliable distributed systems",
    "Davidson et al. 1985": "Consistency in partitioned networks",
    "Dean & Ghemawat 2004": "MapReduce: simplified data processing on large clusters",
    "Fischer et al. 1985": "Impossibility of distributed consensus with one faulty process",
    "Gifford 1979": "Weighted voting for replicated data",
    "Gilbert & Lynch 2002": "Brewer's conjecture and the feasibility of consistent, available, "
    "partition-tolerant web services",
    "Gray 1978": "Notes on data base operating systems",
    "Gray & Cheriton 1989": "Leases: an efficient fault-tolerant mechanism for distributed file cache consistency",
    "Gray & Lamport 2006": "Consensus on transaction commit",
    "Gray & Siewiorek 1991": "High-availability computer systems",
    "Helland 2007": "Life beyond distributed transactions",
    "Herlihy & Wing 1990": "Linearizability",
    "Keidar & Dolev 1998": "Increasing the resilience of distributed and replicated database systems",
    "Kleppmann 2016": "How to do distributed locking",
    "Lamport 2001": "Paxos made simple",
    "Ongaro 2014": "Consensus: bridging theory and practice",
    "Ongaro 2015": "Bug in single-server membership changes (raft-dev mailing list)",
    "Ongaro & Ousterhout 2014": "In search of an understandable consensus algorithm (extended version)",
    "Pritchett 2008": "BASE: an ACID alternative",
    "Shapiro et al. 2011": "Conflict-free replicated data types",
    "Skeen 1981": "Nonblocking commit protocols",
    "Tanenbaum & van Steen 2007": "Distributed systems",
    "Terry et al. 1994": "Session guarantees for weakly consistent replicated data",
    "Vogels 2009": "Eventually consistent",
}
"""The title or subject of each paper, by the authors and year with which ``Claim.reference`` cites it."""
