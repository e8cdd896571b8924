"""Follows the waits that the boundary of a search has cut off, so that no pass rests on them.

- For a goal, ``examination.py`` decides. ``goal_waits.py`` searches the waits and compares their ``rounds.py``.
  ``beyond.py`` looks for lock-outs, and samples fair runs.
- For a late timer, ``starved_timers.py`` searches for an end of each wait, and ``held_timers.py`` withdraws the
  verdicts that rest on a timer that never fires.
"""
