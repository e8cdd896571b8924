"""The report names a size of 0, and the promises that it leaves empty."""

import pytest
from attrs import frozen

from everyway import Node, Protocol, always, choice, durable, every_step, parameter


@frozen
class Writer(Node):
    most: int
    is_open: bool = durable(False)
    log: tuple = durable(())

    @choice
    def work(self):
        return self.become(is_open=True, log=tuple(range(self.most)))


@frozen
class Journal(Protocol):
    spares: int = parameter(0, at_least=0, no_more_than=1)
    log_entries: int = parameter(0, at_least=0, no_more_than=1)
    idlers: int = parameter(0, at_least=0, more="narrows")

    def nodes(self):
        return {"W": Writer(self.log_entries)}

    def promises(self):
        return [
            always(lambda world: len(world["W"].log) <= 1, name="short"),
            always(lambda world: world["W"].is_open or not world["W"].log, name="opened"),
            always(lambda world: world["W"].most >= 0, name="constant"),
        ]


@pytest.mark.parametrize("options", ["--crashes 0", "--max-work 0.2 --on 1"])
def test_the_size_that_gives_a_promise_content_is_named(everyway, options):
    result = everyway("check", f"{__file__}:Journal", *options.split())
    text = " ".join(result.stdout.split())
    assert result.exit_code == 3
    assert text.startswith("journal, 0 spares, 0 log entries")
    assert "0 idlers" not in text
    assert (
        'undecided: with 0 log entries, "short" reads nothing that changes; to test it, use --log-entries 1'
        in text
    )
    assert "--spares" not in text


class SteppedJournal(Journal):
    def promises(self):
        def grows(before, action, after):
            return action.node is None or before[action.node].log <= after[action.node].log

        def only_work_writes(before, action, after):
            return action.handler == "work" or before["W"].log == after["W"].log

        return [every_step(grows), every_step(only_work_writes)]


def test_a_promise_about_steps_is_empty_unless_it_reads_what_the_action_does(everyway):
    result = everyway("check", f"{__file__}:SteppedJournal", "--crashes", 0)
    assert 'with 0 log entries, "grows" reads nothing that changes' in " ".join(result.stdout.split())


def test_a_size_of_zero_that_empties_no_promise_gets_no_remark(everyway):
    assert "empty" not in everyway("check", f"{__file__}:Journal", "--log-entries", 1, "--crashes", 0).stdout


def test_the_title_omits_a_size_that_the_variant_ignores(everyway):
    result = everyway("check", "raft", "--variant", "heartbeat-timer", "--max-states", 1)
    assert " ".join(result.stdout.split()).partition(";")[0] == (
        "raft (heartbeat-timer), 3 servers, 2 terms, 0 entries, candidates take turns"
    )
