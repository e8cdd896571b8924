"""Tracks sets and maps in shared variables by element.

A set of messages in one variable takes almost as many values as there are states, and every action that touches it is
called once for each value. When a search meets such a variable, it *splits* it into one boolean part per element, so
that an action depends only on the elements that it asks about. ``maps.py`` does the same for a ``Map``.

``variables.py`` holds the split encoding. The model sees such a variable through the lazy views of ``views.py``, and
``rewriting.py`` instruments its loops so that ``hooks.py`` can skip the elements that a filter rejects. ``actions.py``
turns actions into lookups, and ``recording.py`` evaluates properties. Whatever a view does not support is evaluated
again with the whole value.
"""
