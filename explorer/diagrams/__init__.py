"""The diagram engine: symbolic saturation over decision diagrams. ``docs/symbolic.md`` explains it."""
