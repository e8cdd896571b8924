"""What a ``Report`` draws of itself: ``run_page.py`` with the test of ``regression.py``, and ``state_graph.py``."""
