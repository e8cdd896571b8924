"""Shrinking: makes a counterexample that was found by sampling as small as it can get by local changes.

Everything here runs on the reference semantics, so a shrunk counterexample has been replayed.

- ``violations.py`` decides whether a run violates a property.
- ``replayer.py`` replays steps that may no longer fit.
- ``steps.py`` deletes steps and faults.
- ``bounds.py`` lowers parameters and fault budgets.
- ``verdicts.py`` applies both to the verdicts of a simulation.
"""
