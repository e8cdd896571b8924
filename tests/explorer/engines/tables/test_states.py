"""The set of states."""

import numpy as np
import pytest

from everyway.explorer.engines.tables import arrays
from everyway.explorer.engines.tables.arrays import RowSet


def test_more_rows_than_state_numbers_are_refused(monkeypatch):
    monkeypatch.setattr(arrays, "MAX_ROWS", 10)
    rows = RowSet(1)
    rows.add(np.arange(10).reshape(-1, 1))
    with pytest.raises(MemoryError):
        rows.add(np.array([[10]]))
    assert rows.find(np.array([[9], [10]])).tolist() == [9, -1]
