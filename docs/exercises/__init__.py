"""The exercises, one per file: a problem statement, a model with a bug to fix, and the grader's settings."""
