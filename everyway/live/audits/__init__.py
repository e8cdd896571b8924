"""Further schedules that test what a search relies on: its reduction, determinism, and all that it keeps fixed.

Random schedules get a tenth of the search's work. Each variation (a ticking clock, other seeds, unmerged loading of Lua
scripts, new interpreters) runs only if an actor has relied on what it varies, with a fixed number of schedules plus up
to a tenth of the search's. A counterexample stores its variation in its schedule, so that it can be replayed.
"""
