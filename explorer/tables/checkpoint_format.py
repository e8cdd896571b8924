"""Doc."""

from __future__ import annotations

import hashlib
import json
import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import numpy as np
from attrs import frozen

from everyway.explorer.sources import digest

from .arrays import slices
from .kernel import Array
from .layout import RowLayout
from .states import Column

FORMAT = "everyway-checkpoint/7"
READABLE = (FORMAT, "everyway-checkpoint/6")
"""The formats that can be continued. Format 6 has no digest of the answers, and only the sources of its provenance."""
FIRST_FORMAT = "everyway-checkpoint/1"
"""The format of another engine. Its searches can only be restarted."""
FOLDERS = ("a", "b")
"""Where the newest two are, in turn."""
CONTENTS = "contents.json"
"""What a checkpoint says of itself, with the digests of its arrays; without it, it does not count."""
COLUMNS: tuple[Column, ...] = ("rows", "parents", "found_by", "onward")


class DamagedError(Exception):
    """What is wrong with a checkpoint, in words."""


@frozen
class StoredCheckpoint:
    """A checkpoint on disk, whose arrays were not read yet."""

    folder: Path
    contents: Mapping[str, Any]

    @classmethod
    def read(cls, folder: Path) -> StoredCheckpoint:
        """Read what a checkpoint says of itself.

        Raises ``DamagedError`` if that is not what was written.
        """
        try:
            written = json.loads((folder / CONTENTS).read_text(encoding="utf-8"))
            if "contents" not in written and written["format"] == FIRST_FORMAT:
                contents, is_whole = written, True  # only its request is used
            else:
                contents = written["contents"]
                is_whole = written["digest"] == _digest(contents)
        except (OSError, ValueError, KeyError, TypeError) as error:
            raise DamagedError(f"{folder.name}/{CONTENTS} cannot be read") from error
        if not is_whole:
            raise DamagedError(f"{folder.name}/{CONTENTS} is not what was written")
        return cls(folder, contents)

    @property
    def number(self) -> int:
        """Its number: of two checkpoints, the newer one has the greater."""
        return int(self.contents.get("number", 0))

    @property
    def has_begun(self) -> bool:
        """Whether the search had visited anything yet."""
        return bool(self.contents["values"]["states"])

    def array(self, name: str) -> Array:
        """Return one of its arrays; it is read where it is looked at, and takes no memory once it is let go."""
        found: Array = np.load(self.folder / f"{name}.npy", mmap_mode="r", allow_pickle=False)
        return found

    def verify(self) -> None:
        """Raise ``DamagedError`` if the arrays are not what was written."""
        for name, written in self.contents["arrays"].items():
            path = self.folder / f"{name}.npy"
            try:
                if digest(path) != written:
                    raise DamagedError(f"{self.folder.name}/{path.name} is not what was written")
                self.array(name)
            except (OSError, ValueError) as error:
                raise DamagedError(f"{self.folder.name}/{path.name} cannot be read") from error
        if not self._fits():
            raise DamagedError(f"the arrays in {self.folder.name} do not fit together")

    def _fits(self) -> bool:
        """Return whether the arrays hold no number of a state or a value that there is not: the kernel trusts them."""
        count, sizes = self.contents["values"]["states"], self.contents["values"]["sizes"]
        columns, layout = [name for name in COLUMNS if name in self.contents["arrays"]], self.layout

        def are_states(rows: Array) -> bool:
            return all(layout.column(rows, part).max(initial=0) < size for part, size in enumerate(sizes))

        return (
            len(layout.word) <= len(sizes)  # parts may be newer than the layout
            and layout.is_sound
            and all(len(self.array(name)) == count for name in columns)
            and self.array("rounds").shape[1] == layout.words
            and are_states(self.array("rounds"))
            and all(
                are_states(np.asarray(self.array("rows")[some]))
                and (self.array("parents")[some] < np.arange(some.start, some.stop)).all()
                and ("onward" not in columns or self.array("onward")[some].max() < count)
                for some in slices(count)
            )
        )

    @property
    def layout(self) -> RowLayout:
        """The layout of its rows."""
        word, shift, mask = np.array(self.array("layout"), np.int64)
        return RowLayout(word, shift, mask, self.array("rows").shape[1])


def checkpoints_in(folder: Path) -> tuple[list[StoredCheckpoint], list[str]]:
    """Return the checkpoints in a folder, the newest first, and what is wrong with those that are damaged."""
    found, damage = [], []
    for place in (folder / name for name in FOLDERS):
        if (place / CONTENTS).exists():
            try:
                found.append(StoredCheckpoint.read(place))
            except DamagedError as error:
                damage.append(str(error))
    return sorted(found, key=lambda kept: -kept.number), damage


def _digest(contents: Any) -> str:
    return hashlib.blake2b(json.dumps(contents).encode()).hexdigest()


def write_contents(folder: Path, contents: Mapping[str, Any]) -> None:
    """Write what a checkpoint says of itself, so that it is there whole or not at all, also after a power cut."""
    part = folder / "contents.part"
    with open(part, "w", encoding="utf-8") as file:
        json.dump({"digest": _digest(contents), "contents": contents}, file)
        file.flush()
        os.fsync(file.fileno())
    os.replace(part, folder / CONTENTS)
