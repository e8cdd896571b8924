"""The examples of docs/applications/live.md pass."""

import re
from pathlib import Path

import live_support  # noqa: F401  # skips this module without the servers
import pytest

EXAMPLES = re.findall(
    r"```python\n(.*?)```", (Path(__file__).parents[2] / "docs" / "applications/live.md").read_text(), re.S
)


@pytest.mark.parametrize("example", EXAMPLES, ids=range(len(EXAMPLES)))
def test_example(live, example):
    pytest.importorskip("requests")
    names = {}
    exec(example, names)
    [test] = [value for name, value in names.items() if name.startswith("test_")]
    test(live)
    assert live.reports[-1].schedules > 1
