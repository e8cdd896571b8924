"""The known numbers of states and transitions of the benchmark models."""

from __future__ import annotations

GRAY_LAMPORT = {
    1: (12, 19),
    2: (56, 153),
    3: (288, 1_145),
    4: (1_568, 8_257),
    5: (8_832, 58_145),
    7: (296_448, 2_744_705),
    9: (10_340_352, 123_558_401),
}
"""States and transitions of Gray & Lamport's two-phase commit, by managers."""


PAXOS = {
    (1, 1): (9, 14),
    (2, 2): (585, 2_572),
    (3, 1): (237, 1_207),
    (3, 2): (36_297, 263_130),
    (3, 3): (4_959_765, 45_559_377),
}
"""States and transitions of Paxos with two values, by acceptors and proposers."""
