"""A method's answer ``None`` reads as an answer in a report, and keeps its spelling in a stored schedule."""

import pytest

from everyway.code.messages import Result
from everyway.counterexamples.wording.labels import message_label


@pytest.mark.parametrize(("value", "label", "stored"), [(None, "answer None", "none"), (3, "3", "3")])
def test_the_label_of_an_answer(value, label, stored):
    assert (message_label(Result(value)), str(Result(value))) == (label, stored)
