"""Searches that outgrow the memory of one process: the search of ``tables/`` with another ``Store``.

``store.py`` holds any number of states, in memory or in the files of ``disk.py``. ``mpi_search.py`` distributes a
search over MPI ranks, which communicate through ``ranks.py`` and each store a ``shard.py`` of the states.
``docs/how-to/big-searches.md`` explains how to use them.
"""
