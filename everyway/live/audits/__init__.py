"""Further schedules that test what a search relies on: its reduction, determinism, and all that it keeps fixed."""
