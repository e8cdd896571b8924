"""Each role of a protocol as a state machine, derived from the steps that its nodes were seen to take.

``phases.py`` chooses the fields that are a role's state, and ``machines.py`` merges the steps into transitions.
``guards.py`` tells transitions with the same trigger apart. ``drawing/role_diagram.py`` draws them.
"""
