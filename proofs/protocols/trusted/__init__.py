"""The trusted part of the prover: a fault here can give a false "proved".

The symbolic interpreter is built in layers, each a subclass of the one before: ``paths``, ``comparisons``, ``bags``,
``operators``, ``library``, ``expressions`` and ``statements``. ``start`` applies it to ``nodes()``, ``state`` maps
fields to symbols, and ``translation`` turns handlers and promises into formulas. ``induction`` is the final check.

One rule holds throughout: whatever is not modelled is either refused, or becomes ``Unknown``, which stands for any
value.
"""
