"""The columns of large searches."""

import numpy as np
from hypothesis import strategies as st
from testkit.random_cases import tried

from everyway.explorer.engines.large.store import SortedColumn
from everyway.explorer.engines.tables.arrays import GrowingArray


@tried(
    30, 300, gaps=st.lists(st.sampled_from([0, 1, 2, 255, 256, 1000]), max_size=30), cut=st.integers(0, 30)
)
def test_ascending_numbers_are_read_as_they_were_written(gaps, cut):
    numbers, column = np.cumsum(gaps, dtype=np.int64) - 1, SortedColumn(GrowingArray)
    cut = min(cut, len(numbers))
    column.add(numbers[:cut])
    column.add(numbers[cut:])
    assert column.read(np.arange(len(numbers))).tolist() == numbers.tolist()
    assert column.read(slice(cut // 2, cut)).tolist() == numbers[cut // 2 : cut].tolist()
    asked = np.arange(sum(gaps) + 300)
    assert column.below(asked).tolist() == np.searchsorted(numbers, asked).tolist()


def test_numbers_may_have_more_than_31_bits():
    numbers, column = np.array([5, 2**31 + 7]), SortedColumn(GrowingArray)
    column.add(numbers)
    assert column.read(np.arange(2)).tolist() == numbers.tolist()
