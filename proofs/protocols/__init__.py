"""Proves the safety promises of a plain Python protocol for any number of nodes.

``trusted/`` translates the protocol to a first-order transition system and checks an invariant with z3. ``search/``
proposes the invariant, and no verdict depends on it. ``prover.py`` joins the two.
"""
