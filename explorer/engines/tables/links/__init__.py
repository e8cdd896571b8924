"""Long links: bags and queues with more than a few messages, whose steps the kernel computes.

- ``arrays.py``: the values of a link as arrays of message numbers, for ``links.h``.
- ``values.py``: the same values as ``Link`` objects.
- ``operations.py``: transition tables in which operations on these arrays replace the entries for long values.
"""
