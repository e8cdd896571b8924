"""Examines a model for mistakes that make its verdicts misleading.

- ``vacuity.py``: what never happened in a search.
- ``attribute_probes.py``: the probes for reusable promises that saw nothing.
- ``slips/``: conditions that can never be true or never false, and code without an effect.
- ``purity.py``: predicates that depend on more than their arguments.
- ``satisfied_by_fault.py``: liveness promises that the initial state or a fault satisfies by itself.
- ``excuses.py``: what the library's promises do not require under the faults of a check.
- ``awaited_choices.py``: the choices that late timeouts wait for. ``reset_timers.py``: what keeps resetting them.
- ``timer_order.py``: the order of timers on which a verdict rests. ``common_start.py``: timers assumed to be in phase.
"""
