"""A *region* has the states that follow some given states without a fault, within a bound that can be widened.

``stalls/`` searches them to judge the waits that the boundary of a search has cut off. ``region.py`` has the
interface and the reference implementation, and ``tables.py`` the fast one.
"""
