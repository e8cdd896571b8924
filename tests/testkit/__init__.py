"""Models, oracles and utilities that several test files share."""
