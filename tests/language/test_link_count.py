"""``Link.count`` is the length of ``Link.content``, for every kind of network."""

import random

import pytest

from everyway import Envelope, Network
from everyway.language.message import Call


@pytest.mark.parametrize("network", Network)
def test_the_count_of_a_link_is_the_length_of_its_content(network):
    rng, link, counts = random.Random(0), network.empty_link, set()
    for _ in range(300):
        options = [link.put(Envelope("A", "B", rng.randrange(4), call)) for call in (None, Call.REQUEST)]
        if link.content():
            envelope = rng.choice(link.deliverable())
            options += [link.take(envelope), *link.lost(envelope), *link.repeated(envelope)]
        link = rng.choice(options)
        assert link.count == len(link.content())
        counts.add(link.count)
    assert len(counts) > 4
