"""Searches that outgrow one process's memory. They are the search of ``tables/`` with another ``Store``.

``store.py`` keeps any number of states, in memory or in the files of ``disk.py``. ``team.py`` shares a search out among
the processes of an MPI program, which talk through ``ranks.py`` and each keep their states in ``share.py``.
``docs/big-searches.md`` says how to use them.
"""
