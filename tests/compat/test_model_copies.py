"""An unedited copy of a released model still loads, and keeps the verdicts which that release gave it."""

import pytest
from model_copies import MAX_STATES, decided_outcomes
from releases import files_in, read_json, since

from everyway import ModelError, Outcome, check
from everyway.testing import load_module

RELEASES = since("0.12")
VERDICTS = {release: read_json(f"{release}-models", "verdicts.json") for release in RELEASES}
QUICK_MODELS = ("lease-lock",)


def copy_of(release, file, folder, edits=()):
    """Save one of a release's files in a folder, as the manual advises, and return its module."""
    source = files_in(f"{release}-models", "models")[file].decode()
    for old, new in edits:
        assert old in source
        source = source.replace(old, new, 1)
    path = folder / f"my_{file}"
    path.write_text(source, encoding="utf-8")
    return load_module(path)


@pytest.mark.slow
@pytest.mark.parametrize("release", RELEASES)
def test_every_file_loads(release, tmp_path):
    for file in files_in(f"{release}-models", "models"):
        folder = tmp_path / file.removesuffix(".py")
        folder.mkdir()
        assert copy_of(release, file, folder).__doc__


@pytest.mark.sampled(12)
@pytest.mark.parametrize(
    ("release", "name"),
    [
        pytest.param(release, name, marks=[] if name in QUICK_MODELS else [pytest.mark.slow])
        for release in RELEASES
        for name in VERDICTS[release]
    ],
)
def test_a_copy_keeps_its_verdicts(release, name, tmp_path):
    released = VERDICTS[release][name]
    module, _, class_name = released["place"].removeprefix("everyway.models.").partition(":")
    copy = getattr(copy_of(release, f"{module}.py", tmp_path), class_name)
    # A deprecated variant is not defined in the file, so a copy lacks it.
    checks = [one for one in released["checks"] if one["variant"] != "no-time-out"]
    assert checks
    for one in checks:
        kind = copy.variants()[one["variant"]] if one["variant"] else copy
        outcomes = decided_outcomes(
            kind, one["options"], one["outcomes"], max_states=10 * MAX_STATES, stop_when_decided=True
        )
        assert outcomes == one["outcomes"], one


WITH_DATA = [
    (
        "    seen: int = durable(0)\n",
        "    seen: int = durable(0)\n    stored_write: object = durable(None)\n",
    ),
    ("write.token)).send", "write.token), stored_write=(client, write.token)).send"),
]


@pytest.mark.parametrize(
    ("variant", "outcome"), [("LeaseLock", Outcome.HOLDS), ("NoFencing", Outcome.VIOLATED)]
)
def test_a_copy_of_lease_lock_that_has_declared_its_data_is_judged_by_it(variant, outcome, tmp_path):
    confirms_everything = ("client, Refused())", "client, Written())")
    copy = copy_of("0.13", "lease_lock.py", tmp_path, [*WITH_DATA, confirms_everything])
    assert check(getattr(copy, variant)(clients=2), "no stale write").outcome is outcome


def test_a_copy_of_lease_lock_whose_writes_cannot_be_observed_is_refused(tmp_path):
    confirms_later = """\
    waiting: tuple = durable(())

    @choice
    def confirm(self):
        if self.waiting:
            return self.become(waiting=self.waiting[1:]).send(self.waiting[0], Written())

    def accepts("""
    edits = [
        ("seen=max(self.seen, write.token)).send(client, Written())", "waiting=(*self.waiting, client))"),
        ("    def accepts(", confirms_later),
    ]
    copy = copy_of("0.13", "lease_lock.py", tmp_path, edits)
    with pytest.raises(ModelError, match="cannot tell when the storage applies a write"):
        check(copy.LeaseLock(clients=2), "no stale write")
