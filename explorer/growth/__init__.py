"""Finds the parts of a state that grow without end.

- ``parts.py``: the part that kept growing in a search.
- ``probe.py``: finds such parts before a search, by the random runs of ``weighted_runs.py``.
- ``sizes.py``: measures the parts after each step of such a run.
- ``jumps.py``: the steps that raise a part by much, for which a bound must leave room.
- ``retries.py``: the retries for which a bound leaves no room.
- ``doubling.py``: the wider bounds within which runs are followed beyond a bound.
- ``computed_numbers.py``: the numbers that the code of a model computes in a run.
- ``largest_number.py``: the largest number in a model, at which such a part may stop after all.
- ``pile_up.py``: notices that messages pile up at a node that can never restart.
"""
