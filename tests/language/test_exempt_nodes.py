"""``can_fail`` and ``can_crash`` exempt nodes from faults, and every result names them."""

import pytest
from attrs import frozen
from testkit.one_search import one_search

from everyway import (
    Message,
    Node,
    Outcome,
    Protocol,
    always,
    check,
    choice,
    climb,
    durable,
    on,
    possible,
    timeout,
)
from everyway.reports.check_json import as_json
from everyway.reports.frontier_brief_json import frontier_in_brief


class Charge(Message): ...


@frozen
class Client(Node):
    sent: int = durable(0)

    @choice
    def pay(self):
        if self.sent == 0:
            return self.become(sent=1).send("bank", Charge())

    @timeout
    def give_up(self):
        if self.sent == 1:
            return self.become(sent=2)


class ReliableClient(Client):
    can_fail = False


class StableClient(Client):
    can_crash = False


@frozen
class Bank(Node):
    charges: int = durable(0)

    @on(Charge)
    def charge(self):
        return self.become(charges=self.charges + 1)


@frozen
class Payment(Protocol):
    client: type = Client

    def nodes(self):
        return {"client": self.client(), "bank": Bank()}


once = always(lambda world: world["bank"].charges <= 1, name="once")
SIGNS = {
    "crashes": lambda world: not world.is_up("client"),
    "wipes": lambda world: world["bank"].charges and not world["client"].sent,
    "duplicates": lambda world: world["bank"].charges > 1,
    "losses": lambda world: world["client"].sent and not (world["bank"].charges or world.in_flight()),
    "premature": lambda world: world["client"].sent == 2 and bool(world.in_flight()),
}


@pytest.mark.parametrize("engine", ["auto", "reference"])
@pytest.mark.parametrize(
    ("client", "striking"),
    [(Client, set(SIGNS)), (StableClient, {"duplicates", "losses", "premature"}), (ReliableClient, set())],
)
def test_which_faults_strike_the_client(client, striking, engine):
    def strikes(kind):
        goal = possible(lambda world: bool(SIGNS[kind](world)), name="struck")
        return one_search(Payment(client), goal, engine=engine, **{kind: 1}).outcome is Outcome.HOLDS

    assert set(filter(strikes, SIGNS)) == striking


@pytest.mark.parametrize(
    ("client", "faults", "text"),
    [
        (
            ReliableClient,
            {"losses": "any"},
            "any number of losses (no fault strikes node client or its messages)",
        ),
        (ReliableClient, {}, "no faults"),
        (StableClient, {"crashes": 1}, "crashes ≤ 1 (client does not crash)"),
        (StableClient, {"losses": 1}, "losses ≤ 1"),
    ],
)
def test_the_bounds_name_the_nodes_that_a_budget_spares(client, faults, text):
    assert one_search(Payment(client), once, **faults).check.conditions.startswith(f"{text}; ")


def test_the_json_lists_the_exempt_nodes():
    assert as_json(check(Payment(StableClient), once))["exempt"] == {
        "never_fail": [],
        "never_crash": ["client"],
    }


@pytest.mark.slow
def test_the_report_names_them_also_beside_a_bug():
    is_up = always(lambda world: world.is_up("client"), name="the client is up")
    found = climb(Payment(StableClient), [once, is_up], max_work=2)
    brief = frontier_in_brief(found, [], None)
    assert brief["verdict"] == 'Bug found: 1 duplicate breaks "once".'
    assert "client does not crash" in brief["assumptions"]


def test_a_notice_does_not_deny_the_timeouts_of_an_exempt_node():
    report = check(Payment(ReliableClient), once, premature=1)
    assert [notice.text for notice in report.notices] == [
        "early timeouts cannot occur in this model: no node that can fail has a timeout pending while another step "
        "is possible, under these faults"
    ]


def test_an_exemption_with_an_annotation_gets_a_notice():
    @frozen
    class Annotated(Client):
        can_crash: bool = False

    assert [notice.text for notice in check(Payment(Annotated), once).notices] == [
        "Annotated.can_crash is a field, so faults still strike the node; write can_crash = False without an annotation"
    ]
