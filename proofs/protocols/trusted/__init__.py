"""The trusted part of the prover: a fault here can give a false "proved", unless the audit catches it.

Three objects do the work, and each holds the one before:

1. The path explorer (``paths.Paths``) runs a function once for each sequence of decisions, and keeps the conditions.
2. The interpreter (``interpreter/``) gives Python a meaning on the symbolic ``values``, which contain ``terms``.
3. The translation (``translation/``) applies it to a protocol under some ``faults``. The result is a transition system
   over the symbols of ``cells``.

``induction`` then checks an invariant of that system, with queries that ``smt`` writes for z3.

Why a proof is sound
--------------------

The translation over-approximates the model. Everything in this package maintains three invariants:

- **Every execution has a path.** For all values of the symbols, whatever Python does is described by some path whose
  condition may hold. Further paths do no harm: they only make a proof harder.
- **What is not modelled is visible.** It is refused, or it becomes ``Unknown`` (any value) or ``maybe`` (either truth
  value). At the end, ``terms.upper`` resolves each ``maybe`` against the proof: a step may happen, a promise may break.
- **No exception hides an execution.** A path on which the model raises is recorded, and that it is never taken is a
  goal of the proof. After an operation that only *may* raise, the path goes on with any result, and
  ``Translation.reachable_unchecked`` lists it. An exception of the interpreter itself is a refusal.
"""
