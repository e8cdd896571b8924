"""Chooses the checks of the automatic search.

- ``plan.py``: the order of the stages, and their shares of the work.
- ``stages/``: the functions that ask for checks.
- ``task_builder.py``: turns a request into a task.
- ``state.py``: what a stage knows, and the usual work limits.
- ``sample_limits.py``: when a sample stops.
- ``requests.py``: one check, and the history that skips the needless ones.
"""
