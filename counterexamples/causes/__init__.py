"""Finds the causes of a violation.

- ``evidence.py``: the values that the property compared. ``dataflow.py`` and ``blame.py``: the steps that wrote them.
- ``root_causes.py``: the ``faults.py`` and ``races.py`` behind these steps, by ``experiments.py`` on the ``run.py``.
- ``conflicting_writes.py``: the calls of production code whose order may be a race.
- ``timed_experiments.py``: the experiments on faults under time bounds.
- ``timer_races.py``: the durations that decide a timed run.
- ``setbacks.py``: the step that put one of the ``goals.py`` out of reach, by its ``prospects.py``.
- ``last_write.py``: in production code, the write that drops the work which that goal needs.
- ``guilty_values.py``: the fields behind a condition that does not name them.
- ``divergence.py``: the step that a related protocol would not take, with its ``divergence_note.py``.
- ``shown_conditions.py``: the few conditions that a report shows by default.
"""
