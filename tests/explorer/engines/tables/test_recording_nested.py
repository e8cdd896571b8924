"""Nested recordings, and recorded functions that raise."""

import pytest
from meeting import AFTER, WORLD, Both, Left, seen, text, world_of

from everyway import UsageError
from everyway.language.recording import recorded


def test_exceptions_propagate():
    with pytest.raises(AttributeError, match="'Voter' object has no attribute 'nothing'"):
        recorded([WORLD], lambda world: world["B"].nothing)
    with pytest.raises(AttributeError, match="'Voter' object has no attribute 'nothing'"):
        _ = WORLD["B"].nothing
    with pytest.raises(UsageError, match="no node 'X'"):
        recorded([WORLD], lambda world: world.is_up("X"))
    with pytest.raises(UsageError, match="no observer 'X'"):
        recorded([WORLD], lambda world: world.observer("X"))
    with pytest.raises(UsageError, match="no faults called 'storms'"):
        recorded([WORLD], lambda world: world.faults_left("storms"))


def test_nested_reads_count_for_both_recordings():
    inner = []

    def question(world):
        before = world["A"].vote
        _, reads = recorded([world], lambda world: world["B"].heard or world.is_up("C"))
        inner.append([text(read) for read in reads])
        return before, world["D"].ledger

    _, reads = recorded([WORLD], question)
    assert inner == [["B.heard", "up C"]]
    assert text(reads[0]) == "A.vote"
    assert {"B.heard", "up C", "D.ledger"} <= {text(read) for read in reads}


def test_reads_of_another_world_do_not_count_for_the_outer_recording():
    def question(world):
        _, reads = recorded([AFTER], lambda world: world["A"].vote)
        return world["D"].ledger, reads

    (_, inner), outer = recorded([WORLD], question)
    assert [text(read) for read in inner] == ["A.vote"]
    assert [text(read) for read in outer] == ["D.ledger"]


def test_custom_attribute_access_is_preserved():
    both = world_of(*[Both] * 4)

    def question(world):
        return world["A"].vote, recorded([both], lambda world: world["B"].five + (world["B"].vote or 0))

    (_, (five, inner)), outer = recorded([world_of(*[Left] * 4)], question)
    assert five == 5
    assert [text(read) for read in inner] == ["B.vote"]
    assert [text(read) for read in outer] == ["A.vote"]


def test_other_worlds_are_not_confused_with_the_arguments():
    assert seen(lambda world: (WORLD["A"].vote, AFTER["A"].vote, world["B"].vote)) == "B.vote"
