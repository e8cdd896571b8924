"""The implementations of ``SearchEngine``. Each says when it does not apply, and starts its search.

``reference.py`` is the shortest. They import their searches on demand, so that a check loads only what it runs.
"""
