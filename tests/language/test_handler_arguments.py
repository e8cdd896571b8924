"""Handlers receive the message first and its sender second, whatever the parameters are called."""

import pytest
from attrs import frozen

from everyway import Message, ModelError, Node, on
from everyway.language.handler import handlers_of


class Release(Message): ...


def only_sender(self, sender):
    return self.stay() if sender == "owner" else None


def swapped(self, sender, message):
    return self.send(sender, message)


def unused(self, sender):
    return self.stay()


def reads_a_field(self, sender):
    return self.send(sender.owner, sender)


def lock_with(method):
    @frozen
    class Lock(Node):
        release = on(Release)(method)

    return Lock


@pytest.mark.parametrize("method", [only_sender, swapped])
def test_a_message_that_is_used_as_the_sender_is_refused(method):
    with pytest.raises(ModelError, match=r"The sender comes second: def release\(self, message, sender\)"):
        handlers_of(lock_with(method))


@pytest.mark.parametrize("method", [unused, reads_a_field])
def test_a_parameter_that_is_unused_or_used_as_a_message_may_have_any_name(method):
    assert [handler.arguments for handler in handlers_of(lock_with(method))] == [1]
