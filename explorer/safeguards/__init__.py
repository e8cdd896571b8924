"""What a result must pass before it is reported.

- ``audit.py`` repeats a sample of the search without any shortcut.
- ``undeliverable.py`` accepts a search that has omitted messages to dead nodes.
- ``stalls/`` follows the waits that a bound has cut off, through the ``regions/`` beyond it.
- ``copies/`` repeats a violation with every copy of a message sent.
"""
