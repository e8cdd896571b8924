"""Proves the safety promises of a plain Python protocol for any number of nodes.

``trusted/`` translates the protocol to a first-order transition system and checks an invariant with z3. ``search/``
proposes the invariant, and no verdict depends on it. ``audit/`` compares the translation with the real code.
``prover.py`` joins the three, and returns an ``attempt.Attempt``. If that leaves open whether some lines raise,
``exceptions.py`` looks for a real run in which one does.
"""
