"""Compares a translation with the real code, before any proof counts.

The final check proves a theorem about the translation. That says something about the model only if the translation
simulates it from *every* state, because an induction does not ask whether a state is reachable. So the comparison does
not stay on runs, which seldom get to a rare branch: it fills fields and the network at random.

- ``encoding``: turns a world of the reference semantics into a state of the translation.
- ``comparison``: compares one initial state, promise, step or exception.
- ``arbitrary``: makes arbitrary worlds, and changes them at random.
- ``dead_code``: the branches that the translation never takes, and that the real code must not take either.
- ``tracing``: records which lines and instructions of the model run.
- ``campaign``: chooses sizes and states, until every line that the translation can reach has been compared.
"""
