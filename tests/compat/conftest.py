"""These tests use the fixtures of the commands' tests."""

from cli.conftest import counting, environment, everyway, jugs, start

__all__ = ["counting", "environment", "everyway", "jugs", "start"]
