"""The list of the library's models."""

from everyway.models.catalogue import SUMMARIES, model
from everyway.reports.wording import summaries


def test_the_stored_summaries_are_up_to_date():
    assert SUMMARIES.read_text(encoding="utf-8") == summaries(), "run: python docs/generate.py summaries"


def test_names_ignore_letter_case():
    assert model("2PC") is model("2pc")
    assert model("Kafka-ISR").name == "kafka-isr"
