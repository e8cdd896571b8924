"""Checks histories recorded by Jepsen and Maelstrom.

``events.py`` reads the file formats, ``operations.py`` pairs invocations with completions, ``specifications.py``
defines the objects, and ``check.py`` runs the consistency checker.
"""
