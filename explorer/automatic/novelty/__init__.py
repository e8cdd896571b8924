"""Novelty search: finds safety violations that lie too deep for an exhaustive search. It proves nothing.

- ``facts.py`` describes a state as a set of facts.
- ``strategy.py`` says which steps a search skips.
- ``search.py`` expands first the states with the rarest pair of facts.

``frontier/`` chooses the bounds to search under, and divides the work among them.
"""
