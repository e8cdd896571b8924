"""Parameter synthesis: computes the delays and timeouts for which a property holds.

- ``parameters.py``: the unknown times.
- ``inequality.py``: linear inequalities over them.
- ``feasibility.py``: the parameter values for which a schedule is possible.
- ``relevant_states.py``: the states from which a violation is reachable.
- ``line.py``: regions with one unknown, as intervals. ``ranges.py``: single checks that cover a whole interval.
- ``lengths.py``: the length of a fault, by bisection with such checks.
- ``region.py``: the parameter values for which the property holds or is violated.
- ``chosen_bound.py``: repeats that within a bound, if the states grow without end.
- ``boundary.py``: confirms the result on both sides of the region's border.
- ``condition.py``: the result as text.
"""
