"""The counts of moves are the same whenever they are summed."""

import numpy as np

from everyway.explorer.engines.tables.worker import Tally


def test_counting_the_distinct_moves_loses_no_count():
    tally, distinct = Tally(), []
    for counts in ([], [0, 2, 0, 1], [0, 0], [3, 1], [0, 0, 0, 0, 0, 4, 0]):
        distinct.append(tally.count_distinct_moves())
        tally.count(np.array(counts, np.int64))
    assert (distinct, tally.count_distinct_moves()) == ([0, 0, 2, 2, 3], 4)
    assert (tally.moves.tolist(), tally.transitions) == ([3, 3, 0, 1, 0, 4], 11)
