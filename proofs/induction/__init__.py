"""Proofs by induction: the lemmas hold initially, every action preserves them, and they imply the goals."""

from .prover import Firing, Obligation, Outcome, Part, Proof, prove

__all__ = ["Firing", "Obligation", "Outcome", "Part", "Proof", "prove"]
