"""Counterexamples: from the schedule that an engine found to the picture that a user sees.

``replay.py`` runs a schedule under the reference semantics and builds a trace (``trace.py``, ``recording.py``).
``evidence.py`` finds the values that the property compared (``comparison.py``, ``invocation.py``, ``scope.py``),
``causes/`` and ``explanation.py`` find the cause of the violation; ``labels.py``, ``story.py`` and ``narration.py``
write the text. ``conditions/`` records the lines and conditions of each step, and ``divergence.py`` finds where a
variant leaves its base protocol. For a goal that is never reached, ``closest_run.py`` chooses one of the
``sample_runs.py``. ``missed_goal.py`` names the goal of a liveness run, and ``stalls.py`` builds the trace of a stall,
which ends with one of its ``rounds.py``.

``ordering.py`` puts independent steps into a readable order, ``folding.py`` collapses unrelated ones, and
``stopped.py`` selects the undelivered messages to draw. ``drawing/`` lays out and draws the diagram, ``terminal.py``
shows it as text, ``render.py`` saves it, and ``page/`` is the interactive HTML page.
``roles/`` derives the state machine of each role.
"""
