"""The theories and variants of the library that are expected to be proved."""

from everyway.proofs.catalogue import THEOREMS

PROVABLE_VARIANTS = {("raft", "raises-term-on-restart")}
"""Variants that are correct protocols."""

INDUCTIVE = [name for name, theorem in THEOREMS.items() if theorem.kind == "induction"]
