"""An undecided design of functions is told which change shrinks it most, with the states that were counted."""

import math

import pytest
from attrs import evolve
from shop import Nodes

from everyway import Faults, Outcome, System, always, at_most, climb, eventually
from everyway.answer import size_advice
from everyway.answer.answer import answer_of
from everyway.answer.size_advice import describe_smaller_designs
from everyway.code import client, retry, service
from everyway.explorer import Check, Exploration
from everyway.explorer.automatic.frontier.results import undecided
from everyway.explorer.control import prices
from everyway.explorer.growth.parts import Growth

pytestmark = pytest.mark.slow


class Store:
    def put(self, key): ...


async def write(keys, stores, db, log):
    for key in range(keys):
        for store in (db, log)[:stores]:
            await retry(store.put, key)


def design(stores=1, **keys):
    writers = {
        name: client(write, keys=count, stores=stores, db="db", log="log") for name, count in keys.items()
    }
    return Nodes(lambda: writers | {"db": service(Store), "log": service(Store)})


def advice(model, max_states, **faults):
    return describe_smaller_designs(Check.of(model, [], **faults), max_states, math.inf)


def states(model, **faults):
    return len(Exploration(System(model, Faults(**faults))).run().states)


def test_the_client_that_multiplies_the_states_most_is_named():
    assert advice(design(a=1, b=3, c=1), 100, crashes=0) == [
        f"without faults there are more than 100 states, but {states(design(a=1, c=1))} without b. "
        "Leave it out; a bug that needs it is then missed"
    ]


def test_a_change_that_is_not_enough_is_measured_without_faults():
    assert advice(design(a=1, b=2), 30, partitions=1) == [
        "under partitions there are more than 30 states. Leave out b first: without faults, "
        f"{states(design(a=1))} states of {states(design(a=1, b=2))} remain; a bug that needs it is then missed"
    ]


def test_the_only_client_stays_and_the_partition_is_restricted():
    model = design(stores=2, a=1)
    db, log, a = (states(model, partitions=at_most(1, name)) for name in ("db", "log", "a"))
    assert advice(model, a - 1, partitions=1) == [
        f"cut off only db or log: under partitions there are more than {a - 1} states, but then at most "
        f"{max(db, log)}. Other partitions are not checked. Use --partitions 1:db or --partitions 1:log"
    ]


def test_the_advice_on_partitions_has_a_command_for_each_node(monkeypatch):
    model = design(stores=2, a=1)
    monkeypatch.setattr(size_advice, "MIN_STATES", 1)
    monkeypatch.setattr(size_advice, "MAX_STATES", states(model, partitions=at_most(1, "a")) - 1)
    anything = always(lambda world: True, name="anything")
    found = evolve(climb(model, anything, within=math.inf, max_work=0.01, workers=1), states=10_000)
    first, *commands, last = answer_of(found).advice(model=["m.py"])
    assert first.startswith("cut off only db or log: ")
    assert commands == [f"everyway check m.py --partitions 1:{name} -p anything" for name in ("db", "log")]
    assert last.startswith("otherwise, search longer: --within 10m")


def test_a_design_without_such_a_change_is_told_to_use_less_data():
    assert advice(design(a=3), 5, crashes=0) == [
        "without faults there are more than 5 states. "
        "Use fewer requests, keys or values; a bug that needs more is then missed"
    ]


def test_a_small_check_gets_no_advice():
    assert advice(design(a=1), 100, losses=1) == []


def test_an_undecided_search_gives_the_advice(monkeypatch):
    monkeypatch.setattr(size_advice, "MIN_STATES", 1)
    monkeypatch.setattr(size_advice, "MAX_STATES", 15)
    anything = always(lambda world: True, name="anything")
    found = climb(design(a=1, b=2), anything, within=math.inf, max_work=0.01, workers=1)
    assert found.outcome is Outcome.UNKNOWN
    assert answer_of(found).advice()[0] == (
        "under partitions there are more than 15 states. Leave out b first: without faults, "
        f"{states(design(a=1))} states of more than 15 remain; a bug that needs it is then missed"
    )


def test_the_reason_for_an_open_cell_names_no_growth_of_requests_and_no_other_method(monkeypatch):
    why_undecided = undecided.why_undecided

    def after_a_guess(search, config):
        search.evidence.cut.add(config)
        search.history.growth[config] = Growth("the messages from a to db", 9, "8", is_message_count=True)
        return why_undecided(search, config)

    monkeypatch.setattr("everyway.explorer.automatic.frontier.results.merging.why_undecided", after_a_guess)
    ends = eventually(lambda world: world["a"].results["write"] is not ..., name="ends")
    found = climb(design(a=1), ends, within=math.inf, max_work=0.001, workers=1)
    assert set(found.undecided_reasons.values()) == {"the search ended before a complete check"}


def test_slow_code_ends_the_searches_before_their_limit_on_states(monkeypatch):
    model = design(a=1, b=3, c=1)
    assert advice(model, states(model) + 1, crashes=0) == []
    monkeypatch.setattr(prices, "CODE_STATE", size_advice.MAX_TOTAL_WORK)
    [text] = advice(model, states(model) + 1, crashes=0)
    assert text.endswith("Use fewer requests, keys or values; a bug that needs more is then missed")
