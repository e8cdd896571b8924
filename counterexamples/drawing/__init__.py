"""Pictures of traces and state graphs.

``layout.py`` positions the elements of a space-time diagram, and ``svg.py`` draws them; ``digraph.py`` exports it for
Graphviz, and ``mermaid.py`` for Mermaid. ``run_graph.py`` selects the states of a run that matter, and
``run_graph_svg.py`` draws them in rows. Both pictures take their texts from ``annotations.py``.
``time_rules.py`` marks where time advances. ``stategraph.py`` draws any state graph with Graphviz.
``timeline.py`` draws operations as intervals. ``role_graph.py`` lays out a role's state machine, and
``role_diagram.py`` draws those of all roles.

All of them use ``frame.py`` (heading and footer), ``canvas.py`` (SVG elements) and ``theme.py`` (colours).
``render.py`` saves a picture, for which ``converters.py`` turns DOT into SVG, and SVG into PNG or PDF.
``missing_glyphs.py`` warns of characters that no font has. ``document.py`` is the skeleton of an HTML page.
"""
