"""The known numbers of states and transitions of the benchmark models."""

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


DRAFTS = {
    ("orders", 3): (23, 32),
    ("orders", 15): (98_303, 524_288),
    ("river", 3): (1_042, 2_605),
    ("river", 7): (1_449_106, 7_747_141),
    ("token_ring", 3): (1_004, 1_841),
    ("token_ring", 8): (3_376_349, 13_562_505),
}
"""States and transitions of the drafts with early timeouts, by name and bound."""
