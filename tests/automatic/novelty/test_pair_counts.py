"""The kernel's counts of pairs of facts, against a dictionary."""

from collections import Counter
from itertools import combinations

import numpy as np
import pytest

from everyway.explorer.engines.tables.kernel import count_pairs


@pytest.mark.parametrize("seed", range(3))
def test_the_rarest_pair_is_counted_up_to_255(seed):
    random = np.random.default_rng(seed)
    choices = random.integers(2, 1 << 62, size=(4, 3))
    choices[:, 0] = 0  # no fact
    facts = np.array([random.choice(line, size=3000) for line in choices])
    seen, expected = Counter(), []
    for column in facts.T.tolist():
        pairs = list(combinations(["always", *filter(None, column)], 2))
        expected.append(min([255, *(seen[pair] for pair in pairs)]))
        seen.update(pairs)
    assert max(seen.values()) > 255
    assert count_pairs(facts, np.zeros(1 << 22, np.uint8)).tolist() == expected
