"""Code that some parameters rule out gets no notice with these parameters, but still does with others."""

import pytest

from everyway import ModelError, check, choice
from everyway.models.raft import Raft
from everyway.models.raft_server import Appended, Server


class IdleLeader(Server):
    @choice
    def take_command(self):
        return None


class Idle(Raft):
    server_class = IdleLeader


def notices(model):
    return [notice.text for notice in check(model, "election-safety", copies=1).notices]


def test_a_slip_is_reported_at_a_size_that_needs_the_code():
    assert notices(Idle(servers=2, terms=1, entries=0)) == []
    assert notices(Idle(servers=2, terms=1, entries=1)) == [
        "message appended was never sent",
        "server: handler take_command never did anything",
    ]


def test_an_unknown_name_is_an_error():
    class Misspelt(Raft):
        def unused_at_this_size(self):
            yield "take_comand"

    with pytest.raises(ModelError, match=r"Misspelt.unused_at_this_size lists 'take_comand'"):
        notices(Misspelt(servers=2, terms=1))


UNUSED = (Appended, "Refused", "take_command")


@pytest.mark.parametrize("name", ["unused_at_this_size", "may_be_unused"])
@pytest.mark.parametrize("declare", [tuple, lambda names: lambda self: iter(names)], ids=["tuple", "method"])
def test_either_declaration_may_be_a_tuple_or_a_method(name, declare):
    declared = type("Declared", (Idle,), {name: declare((*Raft.may_be_unused, *UNUSED))})
    assert notices(declared(servers=2, terms=1, entries=1)) == []


@pytest.mark.parametrize(
    ("method", "message"),
    [
        (lambda self, size: (), r"Write def unused_at_this_size\(self\)"),
        (lambda self: 1 / 0, "Wrong.unused_at_this_size raised ZeroDivisionError"),
    ],
)
def test_a_wrong_method_is_an_error_of_the_model(method, message):
    with pytest.raises(ModelError, match=message):
        notices(type("Wrong", (Raft,), {"unused_at_this_size": method})(servers=2, terms=1))
