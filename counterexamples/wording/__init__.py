"""The words that all reports and pictures share.

``labels.py`` and ``abbreviations.py`` name messages, nodes and changed fields. ``sentences.py`` describes a step,
``requests.py`` whose request it serves, ``missed_goal.py`` what never happens, and ``modelled_network.py`` a node that
stands for the network. ``metrics.py`` measures and wraps text.
"""
