"""What a report says. Every output asks ``answer_of`` a result, and only formats that.

| module | contents |
|---|---|
| ``answer.py`` | ``Answer``: the runs, caveats, notices and advice of a single check or an automatic search |
| ``record.py`` | what a single check has found; ``Report`` adds its public methods |
| ``case.py`` | one run, which computes its trace, its remedies and its explanation once |
| ``shown_breaks.py``, ``drawn_runs.py`` | the order of the runs of an automatic search, and which are drawn |
| ``caveats.py``, ``notices.py`` | the assumptions and notices, and which of them could change the verdict |
| ``advice.py``, ``repair_advice.py``, ``dead_nodes.py``, ``frontier_commands.py`` | what to try next |
| ``size_advice.py`` | which change shrinks an undecided design most |
| ``arguments.py`` | a check as a command |
| ``role_states.py``, ``state_space.py``, ``run_bound.py`` | the searches behind pictures and written tests |
| ``follow_up.py`` | runs the checks that follow a verdict, for the remaining modules |
"""
