"""Cached proofs of the built-in theories, shared by all tests."""

from functools import cache

from everyway.proofs.catalogue import theorem, theory_variant
from everyway.proofs.induction import Obligation, Proof, prove
from everyway.proofs.solver import SolverLimits


@cache
def proof(name: str, variant: str = "") -> Proof:
    """Return the result of proving a built-in theory or one of its variants."""
    # z3's timeout uses wall-clock time, so even a short query needs a generous one on a loaded machine.
    return prove(theory_variant(theorem(name).load(), variant, name).specification(), SolverLimits(60.0))


def refuted(name: str, variant: str) -> Obligation:
    """Return the first obligation that fails in a variant."""
    return proof(name, variant).refuted[0]
