"""Builds a trace, with the help of all lower layers.

``replay.py`` runs a schedule under the reference semantics; read it first. ``stalls.py`` builds the trace of a stall,
and ``closest_run.py`` that of a goal that is never reached. ``timed_traps.py`` confirms a trap under time bounds.
"""
