"""The interpreter of Python on symbolic values.

``interpreter.Interpreter`` runs the bodies of functions. It holds a helper for each other part of the language:

- ``comparisons``: equality, order, membership and truth, as formulas. ``node_names`` says which strings are nodes.
- ``bags``: the primitive operations on collections of any size.
- ``operators``: Python's operators, and the builtins that need more than those primitives.
- ``hashing`` and ``formatting``: the exceptions of hashing a value, and of converting it to text.
- ``objects``: constants, attributes and calls.
- ``expressions``, ``statements``, ``patterns``, ``changes`` and ``loops``: the syntax, evaluated in ``frames``.

``prelude`` defines the other builtins in Python, which the interpreter runs like the model's own code. ``classes`` and
``source`` decide which classes and which changes in place are plain enough to be read.
"""
