"""Databases as nodes (``database.py``), and the engines that run their adapters: ``sqlite/`` and ``postgres/``."""
