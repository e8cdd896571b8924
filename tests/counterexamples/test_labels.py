"""Pictures keep a model's identifiers, while the texts that users have stored stay as they are."""

import pytest

from everyway import Action, Envelope, Kind, Map, Message
from everyway.api.schedules import spell
from everyway.counterexamples.wording.labels import describe_change, message_label
from everyway.counterexamples.wording.sentences import told
from everyway.language.shared import Act


class AckEpoch(Message):
    epoch: int
    log: tuple
    vote: str | None
    is_final: bool = False
    hint: str | None = None


def test_a_message_names_its_fields_but_is_stored_without_them():
    message = AckEpoch(2, (1,), None)
    action = Action(Kind.DELIVERY, "S1", "count_ack", Envelope("S2", "S1", message), label="count ack")
    assert message_label(message) == "ack-epoch epoch=2 log=(1,) vote=None is_final=False"
    assert told(action) == f"S1 receives {message_label(message)} from S2: count_ack"
    assert spell(action) == "S1 receives ack-epoch 2 (1) not is_final from S2: count ack"


@pytest.mark.parametrize(
    ("handler", "label", "sentence"),
    [
        ("second_write", "second write", "W: second_write"),
        ("retry", "retry", "W: retry"),
        ("election", "election", "W: election"),
        ("vote", "vote", "W: vote"),
        ("vote", "give up", "W gives up"),
        ("write", "second write", "W: second write"),
    ],
)
def test_a_handler_can_be_searched_for(handler, label, sentence):
    assert told(Action(Kind.CHOICE, "W", handler, label=label)) == sentence


def test_an_action_can_be_searched_for():
    assert told(Act("second_write", ("a", (1,)))) == "second_write(a, (1,))"


@pytest.mark.parametrize(
    ("old", "new", "text"),
    [
        ("S1", None, "x S1 → None"),
        (Map({"a": 1}, default=0), Map({"b": 2}, default=0), "x[a] 1 → 0, x[b] 0 → 2"),
        (frozenset(range(8)), frozenset(range(1, 9)), "x -= {0}, x |= {8}"),
        (tuple(range(8)), tuple(range(7)), "x (0, 1, 2, 3, 4, 5, 6, 7) → (0, 1, 2, 3, 4, 5, 6)"),
    ],
)
def test_a_change_shows_what_differs(old, new, text):
    assert describe_change("x", old, new) == text
