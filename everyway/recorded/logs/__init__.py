"""Reads logs in layers.

``sources`` reads files. ``records`` splits them, and unwraps each record with ``text``, ``layouts`` and ``otel``.
``fields`` applies ``--field``, whose ``paths`` the layouts also use. ``order`` sorts, and ``steps`` interprets.
"""
