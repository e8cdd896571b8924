"""The text of a whole counterexample: its ``headline.py``, its ``explanation.py``, and that of a ``timed_run.py``."""
