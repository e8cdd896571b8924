"""Proofs with z3, for results that no search of bounded instances can give.

- ``language/``: the first-order language of theories.
- ``theories/``: the protocols as theories, one per file. ``catalogue.py`` lists them by name.
- ``induction/``: proves for any number of nodes that a theory's lemmas are inductive and imply its goals.
- ``houdini/``: infers lemmas.
- ``bridge/`` and ``bridges/``: check that an explored model refines a theory.
- ``synthesis/``: proves the CAP theorem, and synthesises registers that give up one of its three properties.
- ``symbolic/``: bounded model checking and k-induction for models.
- ``timing/``: computes the delays and timeouts for which a property holds.
"""
