"""Proofs with z3, for results that no search of bounded instances can give.

Proofs of ordinary models:

- ``protocols/``: proves a model's safety promises for any number of nodes. ``api.py`` adds the checks of small sizes.
- ``hints/``: the lemmas for those models of the library whose proofs the search does not find.
- ``symbolic/``: bounded model checking and k-induction at one size.
- ``timing/``: computes the delays and timeouts for which a property holds.

Proofs of hand-written theories, which get corrections but no new features:

- ``language/``: the first-order language of theories.
- ``theories/``: the protocols as theories, one per file. ``catalogue.py`` lists them by name.
- ``induction/``: proves for any number of nodes that a theory's lemmas are inductive and imply its goals.
- ``houdini/``: infers lemmas.
- ``bridge/`` and ``bridges/``: check that an explored model refines a theory.
- ``synthesis/``: proves the CAP theorem, and synthesises registers that give up one of its three properties.

Shared by both:

- ``solver.py``: creates every z3 solver, and runs queries.
- ``commands/``, ``cli/`` and ``reports/``: the five commands, their terminal output, and the other output formats.
- ``testing.py``: ``everyway.testing.assert_proved``.

The core reaches this package only through the tables in ``everyway/cli/program.py`` and the lazy name
``everyway.testing.assert_proved``.
"""
