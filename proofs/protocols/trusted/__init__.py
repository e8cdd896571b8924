"""The trusted part of the prover: a fault here can give a false "proved".

The symbolic interpreter is built in layers, each a subclass of the one before: ``paths``, ``comparisons``, ``bags``,
``operators``, ``expressions`` and ``statements``. It also runs ``prelude``, which defines the builtins in Python. The
next layers apply it to a protocol: ``start`` to ``nodes()``, ``state`` to fields, then ``promises``, ``steps`` and
``translation``. ``induction`` is the final check.

One rule holds throughout: whatever is not modelled is refused, or becomes ``Unknown`` or ``maybe``.
"""
