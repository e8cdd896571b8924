"""The reference explorer: the plain search with properties (``exploration.py``) and queries on its ``graph.py``.

``sample.py`` and ``fault_branches.py`` choose the part of a search that the audit repeats.
"""
