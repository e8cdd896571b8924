"""``--bound`` takes what a report prints, and names a field that bounds nothing."""

from typing import NamedTuple

import pytest
from attrs import frozen

from everyway import Node, Outcome, Protocol, UsageError, always, check, choice, durable
from everyway.language.semantics.bound import Bound


class Row(NamedTuple):
    version: int


@frozen
class Store(Node):
    row: Row | None = durable(None)
    is_open: bool = durable(True)
    capacity: int = durable(1)

    @choice
    def write(self):
        return self.become(row=Row(self.row.version + 1 if self.row else 0))


class Versions(Protocol):
    def nodes(self):
        return {"store": Store()}

    def promises(self):
        return [always(lambda world: world["store"].row != Row(-1), name="small")]


@pytest.mark.parametrize("sign", ["≤", "<="])
def test_the_printed_form_of_a_bound_is_accepted(everyway, sign):
    bound = Bound.parse({"len(a.log)": 2, "a.ballot[0]": 3, "messages": 4})
    assert Bound.parse(str(bound).replace("≤", sign)) == bound
    result = everyway("check", f"{__file__}:Versions", "--crashes=0", f"--bound=store.row.version {sign} 2")
    assert (result.exit_code, result.stderr) == (0, "")


@pytest.mark.parametrize("search", ["--crashes=0", "--quick"])
def test_a_misspelt_inner_field_is_refused(everyway, search):
    text = everyway.complaint("check", f"{__file__}:Versions", search, "--bound=store.row.verison=2")
    assert "no part 'store.row.verison'. Did you mean 'version'?" in " ".join(text.split())


@pytest.mark.parametrize("name", ["store.row.epoch", "store.row[1]", "store.row.version.major"])
def test_an_inner_part_that_may_appear_later_gets_a_warning(caplog, name):
    check(Versions(), bound={name: 2}, max_depth=3)
    assert f"no part '{name}', so this limit may bound nothing" in caplog.messages[0]


@pytest.mark.parametrize("name", ["store.row.version", "store.row[0]"])
def test_a_field_of_a_named_tuple_is_bounded_by_name_or_position(caplog, name):
    report = check(Versions(), bound={name: 2})
    assert (report.outcome, report.statistics.states, caplog.messages) == (Outcome.HOLDS, 5, [])


@pytest.mark.parametrize(
    ("bound", "message"),
    [
        ("store.rwo[0]=2", "Did you mean 'store.row[0]'?"),
        ("stor.row.version=2", "Did you mean 'store.row.version'?"),
        ("store.row['version']=2", "names a key, but a bound can name only a field or a position"),
        ("row=2", "Name one of: store.row."),
        ("store.row=2 messages=3", "separate the limits of a bound by commas"),
        ("store.row >= 2", "a bound is an upper limit"),
        ("store.row == 2", "a bound is an upper limit"),
    ],
)
def test_the_advice_on_a_wrong_bound_can_be_followed(bound, message):
    with pytest.raises(UsageError) as raised:
        check(Versions(), bound=bound)
    assert message in str(raised.value)


@pytest.mark.parametrize("name", ["store.is_open", "len(store.capacity)"])
def test_a_limit_on_what_has_no_size_gets_a_warning(caplog, name):
    check(Versions(), bound={name: 2}, max_depth=3)
    assert caplog.messages == [
        f"bound: '{name}' is a Boolean or the length of a number, so this limit bounds nothing."
    ]
