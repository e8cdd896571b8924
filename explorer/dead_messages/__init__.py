"""Dead-message reduction: removes from each state the messages to which their receiver will never react.

States that differ only in such messages count as one. Which messages are dead is guessed during the search and
validated afterwards; after a wrong guess the search is repeated. ``docs/internals/engine.md`` has the argument.

- ``applicability.py`` says on which networks the reduction is exact.
- ``guesses.py`` makes the guesses and removes the messages.
- ``validation.py`` checks the guesses against the steps that the search took.
- ``search.py`` is the search, which also turns reduced paths into real ones.
"""
