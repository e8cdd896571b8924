"""Inspection of Python code and objects: whose code it is, its source, what it refers to, and what an object holds.

Each of these ideas has one owner:

- Importing a user's file once, and noticing edits: ``loading.py``, ``search_path.py``, ``module_versions.py`` and
  ``settings.py``.
- The files and environment variables that a model reads: ``inputs.py``, through ``interception.py``.
- Lazy imports: ``lazy_imports.py``.
- The file and line of an error, for the ``place`` of an ``EverywayError``: ``places.py``.
- Whether code is the user's: ``ownership.py``, which decides by the location of the file.
- What a function refers to or imports, and what an object holds: ``references.py`` and ``attributes.py``.
- What a suspended generator or coroutine holds: ``frames.py``.
- The calls and exceptions of running code: ``monitoring.py``.
- Setting aside the running event loop and its task: ``outer_loop.py``.
- What everyway assumes about CPython: ``interpreter.py``. Importing this package tests that.
- Whether the user's files mention a name: ``mentions.py``.
- Signatures, and annotations without aliases: ``type_hints.py``.
- The subclasses of a class: ``classes.py``.
- The members of a class that attrs would drop: ``name_clashes.py``.
- Finding the source of a function, and recompiling it: ``source.py``. Its trees are simplified by ``unpacking.py``.
"""

from . import interpreter

interpreter.require(interpreter.FOR_ALL_CHECKS)
