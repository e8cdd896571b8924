"""Where requests overlap, the test for fields of one request neither adds to the reads of a promise nor hides one.

The tables cache a promise by its reads, and a promise that reads a fault budget is decided for each budget separately.
"""

import pytest
from testkit.shop import Store

from everyway import Faults, ModelError, System
from everyway.invariants.machinery.request_fields import call_predicate
from everyway.language.recording import Recorder


def reads_of(predicate):
    system, recorder = System(Store(), Faults(losses=1)), Recorder()
    [start] = system.initial()
    call_predicate(predicate, [recorder.watch(0, start)])
    return {(read.part, read.field) for read in recorder.reads}


@pytest.mark.parametrize(
    ("predicate", "expected"),
    [
        (lambda world: world["shop"].winner, {("node", "winner")}),
        (lambda world: world.faults_left("losses"), {("left", "losses")}),
        (lambda world: world.is_up("db") and world["db"].left, {("up", ""), ("node", "left")}),
        (lambda world: world.in_flight(), {("messages", "")}),
        (lambda world: world.cut_off, {("cut_off", "")}),
    ],
)
def test_the_reads_are_those_of_the_promise(predicate, expected):
    assert reads_of(predicate) == expected


def test_a_field_of_one_request_is_still_refused():
    with pytest.raises(ModelError, match=r"it reads Shop\.doing"):
        reads_of(lambda world: world["shop"].doing)
