"""The compiled search over zones, for checks in which no message has a clock. It visits the zones of ``../search.py``.

- ``world_steps.py`` gets the steps between worlds from the table engine, and ``timer_changes.py`` adds what each step
  does to the timers. Both ask the reference semantics once for each distinct case.
- ``table.py`` combines them into arrays of locations and edges, as the kernel asks for them.
- ``kernel.c`` stores and expands the zones, and ``kernel.py`` calls it. ``search.py`` judges what it has reached.
"""
