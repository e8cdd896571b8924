"""Dead-message reduction: removes from each state the messages to which their receiver will never react.

States that differ only in such messages count as one. Which messages are dead is guessed during the search and
validated afterwards; after a wrong guess the search is repeated.

The reduction is exact because each step of the full system is of one of two kinds. An *omitted* step ignores, loses,
duplicates or drops a dead message, and changes nothing that a node, an observer or a promise reads. Any other step is
also a step between the reduced states. Conversely, the full system can follow each reduced step, if necessary after it
has consumed the dead messages that delay a late timeout. A message for which any of this fails is kept.
An omitted step also clears ``World.due_timeouts``, which only disables steps.

- ``applicability.py`` says on which networks the reduction is exact.
- ``guesses.py`` makes the guesses and removes the messages, and ``worker.py`` expands states without them.
- ``validation.py`` checks the guesses against the steps that the search took, and their ``renamings.py``.
- ``omitted_steps.py`` evaluates step promises on the omitted steps.
- ``fairness.py`` says which fairness may be assumed on the reduced graph.
- ``search.py`` is the search. ``runs.py`` turns its paths into real runs, and ``shortest.py`` into shortest ones.
"""
