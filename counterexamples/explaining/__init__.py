"""The text of a whole counterexample: its ``headline.py``, and the ``explanation.py`` of its causes."""
