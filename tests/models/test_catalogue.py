"""The list of the library's models."""

from everyway.cli.description import summaries
from everyway.models.catalogue import SUMMARIES


def test_the_summaries_are_those_of_the_models():
    assert SUMMARIES.read_text(encoding="utf-8") == summaries(), "run: python docs/generate.py summaries"
