"""Pictures of traces and state graphs.

``layout.py`` positions the elements of a space-time diagram, ``legend.py`` explains its marks, and ``svg.py`` draws
them. ``timeline.py`` draws operations as intervals. ``digraph.py`` and ``stategraph.py`` describe graphs for Graphviz.

All of them use ``canvas.py`` (SVG elements), ``theme.py`` (colours) and ``metrics.py`` (widths of text).
``converters.py`` turns DOT into SVG, and SVG into PNG or PDF. ``document.py`` is the skeleton of an HTML page.
"""
