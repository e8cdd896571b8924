"""The state of running production code: finding, comparing and restoring it."""
