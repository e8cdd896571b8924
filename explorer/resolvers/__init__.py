"""Resolves what a command or a function is given: the model (``targets.py``) and its ``promises.py``.

``misnamed_promises.py`` and ``twin_classes.py`` refuse promises that would silently check nothing, and
``library_copies.py`` a model that would ignore an edited copy of one of its files. ``keywords.py`` warns of a keyword
that is both an option and a parameter, and ``inner_bounds.py`` finds a misspelt field in a bound.

``implicit.py`` has the promises that every check includes, and ``unused_names.py`` the names that a model declares as
unused.
"""
