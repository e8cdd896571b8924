"""Records a run, and chooses which of its steps to show.

``ordering.py`` puts independent steps into a readable order, and ``recording.py`` turns them into the steps of a trace.
``traffic.py`` identifies the messages of each step, and ``message_log.py`` numbers them.
``continuation.py`` continues a run into its trap, and ``rounds.py`` words what a stalled run repeats. ``folding.py``
collapses unrelated steps and ``equal_rounds.py``, and ``stopped.py`` selects the undelivered messages to draw.
``call_rows.py`` gives each call of a ``call_log.py`` one row, which ``row_writer.py`` words, and folds the
``leading_steps.py``.
``spans.py`` finds when each clock of a timed run starts and ends, and ``timer_notes.py`` explains its timeouts.
``waiting_messages.py`` says which of its messages wait at their receivers.
``sample_runs.py`` draws complete runs for comparison.
"""
