"""The tests of this part's commands use the fixtures of the other commands' tests."""

from cli.conftest import counting, environment, everyway, jugs, start

__all__ = ["counting", "environment", "everyway", "jugs", "start"]
