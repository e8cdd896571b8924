"""The search for a use of a part runs only the user's related models, and keeps to the limits of the check."""

import math
import textwrap

import pytest
from typer.testing import CliRunner

from everyway import Outcome, check, climb
from everyway.cli.program import app
from everyway.explorer.conclusion import dead_parts
from everyway.explorer.control.check_limits import CheckLimits
from everyway.testing import load_module

ORDERS = """
from attrs import frozen
from everyway import *

BUILT = []

class Order(Message): ...
class Cancel(Message): ...

@frozen
class Shop(Node):
    cancels: bool = False
    step: int = durable(0)

    @choice
    def act(self):
        if self.step == 0:
            return self.become(step=1).send("store", Order())
        if self.step == 1 and self.cancels:
            return self.become(step=2).send("store", Cancel())

@frozen
class Store(Node):
    has_order: bool = durable(False)

    @on(Order)
    def book(self):
        return self.become(has_order=True)

    @on(Cancel)
    def cancel(self):
        return self.become(has_order=False)

@always
def booked_only_if_ordered(world):
    return world["shop"].step > 0 or not world["store"].has_order

@frozen
class Base(Protocol):
    def promises(self):
        return [booked_only_if_ordered]

@frozen
class Orders(Base):
    def nodes(self):
        return {"shop": Shop(), "store": Store()}
"""
CANCELLING = """
    class Cancelling({base}):
        def nodes(self):
            return {{"shop": Shop(cancels=True), "store": Store()}}
"""


@pytest.fixture
def load(tmp_path, monkeypatch):
    """Return a function that loads the model, with further classes or with replacements."""
    monkeypatch.chdir(tmp_path)

    def load(*parts, source=ORDERS, replacing=()):
        for old, new in replacing:
            assert old in source
            source = source.replace(old, new)
        text = "\n".join([source, *map(textwrap.dedent, parts)])
        (tmp_path / "orders.py").write_text(text, encoding="utf-8")
        return load_module(tmp_path / "orders.py")

    return load


def automatic(model):
    return climb(model, within=math.inf, max_work=1, workers=1, quick=True)


@pytest.mark.parametrize(
    ("base", "outcome"), [("Orders", Outcome.HOLDS), ("Base", Outcome.HOLDS), ("Protocol", Outcome.UNKNOWN)]
)
def test_only_a_protocol_with_a_common_base_of_the_users_excuses_a_part(load, base, outcome):
    model = load(CANCELLING.format(base=base)).Orders()
    assert (check(model, crashes=0).outcome, automatic(model).outcome) == (outcome, outcome)


def test_a_subclass_in_another_module_excuses_no_part(load):
    module = load()

    class Cancelling(module.Orders):
        def nodes(self):
            return {"shop": module.Shop(cancels=True), "store": module.Store()}

    assert check(module.Orders(), crashes=0).outcome is Outcome.UNKNOWN


def test_code_behind_a_global_switch_is_not_run_and_excuses_no_part(load, tmp_path):
    switched = 'if not DRY_RUN:\n            open("deployed", "w").close()\n        return {"shop": Shop(not DRY_RUN)'
    module = load("DRY_RUN = True", replacing=[('return {"shop": Shop()', switched)])
    assert check(module.Orders(), crashes=0).outcome is Outcome.UNKNOWN
    assert not (tmp_path / "deployed").exists()


@pytest.mark.parametrize("method", ["__attrs_post_init__", "nodes", "promises"])
@pytest.mark.parametrize("error", ["KeyError(4)", "SystemExit(1)"])
def test_a_class_that_raises_is_ignored(load, method, error):
    broken = f"@frozen\nclass Broken(Orders):\n    def {method}(self):\n        raise {error}"
    assert check(load(broken, CANCELLING.format(base="Orders")).Orders(), crashes=0).outcome is Outcome.HOLDS


def test_a_parameter_value_that_raises_is_ignored(load):
    sized = """
        @frozen
        class Sized(Base):
            size: int = 3

            def nodes(self):
                return {"shop": Shop({3: False, 5: True}[self.size]), "store": Store()}
    """
    assert check(load(sized).Sized(), crashes=0).outcome is Outcome.HOLDS


@pytest.mark.parametrize("parts", [[CANCELLING.format(base="Orders")], []], ids=["used", "dead"])
def test_a_draft_with_plain_fields_is_searched_without_crashes(load, parts):
    module = load(*parts, replacing=[("durable(0)", "0"), ("durable(False)", "False")])
    assert check(module.Orders(), losses=1).outcome is (Outcome.HOLDS if parts else Outcome.UNKNOWN)


WATCHDOG = """
from attrs import frozen
from everyway import *

class Resign(Message): ...

@frozen
class Leader(Node):
    can_crash = False
    watchdog = deadline("3s")
    until: Deadline = volatile(PASSED)
    is_armed: bool = volatile(False)
    has_resigned: bool = durable(False)

    @timeout(after="1s")
    def tick(self):
        if self.has_resigned:
            return None
        if self.is_armed and self.until.has_passed:
            return self.become(has_resigned=True).send("standby", Resign())
        return self.become(is_armed=True, until=self.watchdog())

@frozen
class Standby(Node):
    leads: bool = durable(False)

    @on(Resign)
    def take_over(self):
        return self.become(leads=True)

class Model(Protocol):
    assumes = ASSUMES

    def nodes(self):
        return {"leader": Leader(), "standby": Standby()}

    def promises(self):
        return [never(lambda world: world["standby"].leads and not world["leader"].has_resigned, name="safe")]
"""
MIRROR = """
from attrs import frozen
from everyway import *

class Copy(Message): ...

@frozen
class Primary(Node):
    has_copied: bool = durable(False)

    @choice
    def copy(self, now):
        if not self.has_copied and not now.is_copied:
            now.is_copied = True
            return self.become(has_copied=True)

    @choice
    def restore(self, now):
        if now.is_copied and not self.has_copied:
            return self.become(has_copied=True)

class Model(Protocol):
    assumes = ASSUMES

    def variables(self):
        return {"is_copied": False}

    def nodes(self):
        return {"primary": Primary()}

    def promises(self):
        return [always(lambda world: world.is_copied or not world["primary"].has_copied, name="safe")]
"""


@pytest.mark.parametrize(
    ("source", "assumes", "outcome"),
    [
        (WATCHDOG, "assume(pauses=1)", Outcome.HOLDS),
        (WATCHDOG, "assume(pauses=0)", Outcome.UNKNOWN),
        (MIRROR, "assume(wipes=1)", Outcome.HOLDS),
        (MIRROR, "()", Outcome.UNKNOWN),
    ],
    ids=["pause", "no pause", "wipe", "no wipe"],
)
def test_a_part_is_used_if_a_declared_fault_reaches_it(load, source, assumes, outcome):
    model = load(source=source, replacing=[("ASSUMES", assumes)]).Model()
    assert check(model, crashes=0).outcome is outcome


def test_a_message_is_not_dead_if_its_handler_is_empty_or_listed(load):
    sent = ("cancels: bool = False", "cancels: bool = True")
    empty = ("return self.become(has_order=False)", "pass")
    guarded = ("return self.become(has_order=False)", "return self.stay() if self.id == 'shop' else None")
    listed = ("class Orders(Base):", "class Orders(Base):\n    may_be_unused = ('cancel',)")
    for replacing in ([sent, empty], [sent, guarded, listed]):
        assert check(load(replacing=replacing).Orders(), crashes=0).outcome is Outcome.HOLDS
    report = check(load(replacing=[sent, guarded]).Orders(), crashes=0)
    assert [one.subject for one in report.notices if one.code == "dead-part"] == ["cancel"]


def test_no_class_is_built_after_the_time_limit(load, monkeypatch):
    late = """
        class Slow(Orders):
            def nodes(self):
                BUILT.append("slow")
                return super().nodes()
    """
    module = load(late, CANCELLING.format(base="Orders"))
    monkeypatch.setattr(
        dead_parts, "current_limits", lambda: CheckLimits(deadline=0.0 if module.BUILT else math.inf)
    )
    [verdict] = check(module.Orders(), crashes=0).verdicts
    assert (verdict.outcome, "was cut short" in verdict.why) == (Outcome.UNKNOWN, True)


@pytest.mark.parametrize("options", [["--crashes=0"], ["--quick", "--on=1", "--max-work=1"]])
def test_an_interrupt_prints_the_results_so_far_and_grants_no_pass(load, options):
    interrupting = """
        import signal

        class Other(Orders):
            def nodes(self):
                signal.raise_signal(signal.SIGINT)
                return super().nodes()
    """
    load(interrupting, CANCELLING.format(base="Orders"))
    result = CliRunner().invoke(app, ["check", "orders.py:Orders", *options])
    assert (result.exit_code, "was cut short" in " ".join(result.output.split())) == (130, True), (
        result.output
    )
