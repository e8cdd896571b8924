"""Runs production code: the event loop, the sandbox, and the execution of one process."""
