"""The layout of a run compares a message with its neighbours, not with all other messages."""

import itertools
import random
from unittest import mock

from everyway.counterexamples.drawing import layout
from everyway.counterexamples.trace import Fate, TraceMessage


def random_routes(count):
    chooser, messages = random.Random(0), []
    for number in range(count):
        label, end = f"ping {chooser.randrange(5_000)}", number + chooser.randint(1, 9)
        messages.append(TraceMessage(number, "A", "B", label, number, Fate.DELIVERED, delivered_by=end))
    return layout.routes(messages, ["A", "B"])


def test_each_label_gets_its_longest_shared_prefix_in_one_comparison():
    with mock.patch.object(layout, "common_prefix", wraps=layout.common_prefix) as compared:
        routes = random_routes(100)
    assert compared.call_count < 100
    labels = {route.message.label for route in routes}
    shared = layout._shared_prefixes(labels)
    for label in labels:
        prefixes = [layout.common_prefix(label, other) for other in labels - {label}]
        assert shared[label] == max(prefixes, key=len)


def test_routes_share_as_few_tracks_as_possible_without_overlap():
    routes = random_routes(100)
    for earlier, later in itertools.combinations(routes, 2):
        assert earlier.track != later.track or earlier.end <= later.message.sent_by
    in_flight = [sum(route.message.sent_by <= step < route.end for route in routes) for step in range(100)]
    assert len({route.track for route in routes}) == max(in_flight)
