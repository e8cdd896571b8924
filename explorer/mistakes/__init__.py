"""Examines a model for mistakes that make its verdicts misleading.

- ``vacuity.py``: what never happened in a search. ``unused_names.py``: what the model excuses from that.
- ``saw_nothing.py``: reusable promises that saw nothing, with the probes of ``attribute_probes.py``.
- ``slips/``: conditions that can never be true or never false, and code without an effect.
- ``purity.py``: predicates that depend on more than their arguments.
- ``satisfied_by_fault.py``: liveness promises that a fault satisfies by itself.
- ``awaited_choices.py``: the choices that late timeouts wait for. ``reset_timers.py``: what keeps resetting them.
"""
