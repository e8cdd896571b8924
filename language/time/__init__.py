"""Systems with time bounds on delays, timeouts, the lengths of faults, and the deadlines of promises.

``rules.py`` has the bounds as a value, and ``timing.py`` applies them to a system, with the ``durations.py`` of its
timers. ``timers.py`` says which timers run and restart, including those of ``outages.py`` and of
``detectors.py`` (``detector_timers.py``); ``clocks.py`` adds the ages of messages. ``timed_system.py`` is the
reference semantics.
"""
