"""States identify calls by number. This compares them with a model in which each call has a unique name."""

from collections import Counter

from hypothesis import strategies as st
from testkit.random_cases import tried

from everyway.language.message import Call, Envelope
from everyway.language.network import Calls


class Named:
    """The calls from A to B by name: the message in flight for each, and both nodes' lists of calls."""

    def __init__(self) -> None:
        self.count = 0
        self.under_way: dict[int, tuple[Call, str]] = {}
        self.open: list[int] = []
        self.at_work: list[int] = []

    def content(self) -> Counter[tuple[Call, str, int | None]]:
        """Return the messages in flight, each with the number of its open call; forgotten requests have none."""
        return Counter(
            (kind, text, self.open.index(name)) if name in self.open else (Call.FORGOTTEN, text, None)
            for name, (kind, text) in self.under_way.items()
        )

    def called(self, place: int, text: str) -> None:
        self.count += 1
        self.open.insert(place, self.count)
        self.under_way[self.count] = Call.REQUEST, text

    def arrived(self, kind: Call, text: str, number: int | None) -> None:
        if number is None:
            alike = [name for name, one in self.under_way.items() if one[1] == text and name not in self.open]
            del self.under_way[alike[0]]
            self.at_work.append(alike[0])
            return
        name = self.open[number]
        del self.under_way[name]
        if kind is Call.REQUEST:
            self.at_work.append(name)
        else:
            self.open.remove(name)

    def lost(self, text: str, number: int | None) -> None:
        for name, one in list(self.under_way.items()):
            if name == self.open[number] if number is not None else one[1] == text and name not in self.open:
                del self.under_way[name]
                return

    def answered(self, number: int, text: str) -> None:
        name = self.at_work.pop(number)
        if name in self.open:
            self.under_way[name] = Call.ANSWER, text

    def hung_up(self, number: int) -> None:
        name = self.open.pop(number)
        if self.under_way.get(name, (None,))[0] is Call.ANSWER:
            del self.under_way[name]


def numbered(calls: Calls) -> Counter[tuple[Call, str, int | None]]:
    return Counter(
        (one.call, one.message, None if one.call is Call.FORGOTTEN else one.number or 0)
        for one in calls.content()
    )


@tried(100, 600, choices=st.lists(st.integers(0, 10**6), max_size=30))
def test_numbers_mean_the_same_as_names(choices):
    calls, named = Calls(), Named()
    for choice in choices:
        choice, kind = divmod(choice, 8)
        text = "ab"[choice % 2]
        envelopes = calls.content()
        if kind < 2:
            place = choice % (len(named.open) + 1)
            calls = calls.put(Envelope("A", "B", text, Call.REQUEST, place))
            named.called(place, text)
        elif kind < 5 and envelopes:
            one = envelopes[choice % len(envelopes)]
            number = None if one.call is Call.FORGOTTEN else one.number or 0
            if kind == 4:
                calls = calls.without(one)
                named.lost(one.message, number)
            else:
                calls = calls.take(one)
                named.arrived(one.call, one.message, number)
        elif kind == 5 and named.at_work:
            number = choice % len(named.at_work)
            calls = calls.put(Envelope("B", "A", text, Call.ANSWER, number))
            named.answered(number, text)
        elif kind == 6 and named.open:
            number = choice % len(named.open)
            calls = calls.hung_up(number)
            named.hung_up(number)
        elif kind == 7 and named.at_work:
            number = choice % len(named.at_work)
            calls = calls.filed(number)
            named.at_work.insert(number, named.at_work.pop())
        assert numbered(calls) == named.content()
        assert calls.at_work == tuple(
            named.open.index(name) if name in named.open else None for name in named.at_work
        )
    assert calls.hung_up_by(0).open == ()
    assert calls.abandoned().at_work == ()
