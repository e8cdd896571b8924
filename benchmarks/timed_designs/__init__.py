"""Designs with real durations, for ``timed_borders.py``. The docstring of each derives its border."""
