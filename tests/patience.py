"""Raises the time limit for explanations, which would otherwise be left out on a loaded machine."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from everyway import Report


@pytest.fixture(autouse=True, scope="module")
def patience() -> Iterator[None]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Report, "patience", 60.0)
        yield
