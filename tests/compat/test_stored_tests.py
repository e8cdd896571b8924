"""The files in ``as_test_COMMIT`` were written by ``everyway check --as-test`` of that release."""

from pathlib import Path

import pytest

from everyway import Action
from everyway.language.shared import Act
from everyway.testing import CounterexampleFound

FOLDER = Path(__file__).parent / "as_test_ed677c3"


def run(source):
    defined = {}
    exec(source, defined)
    (test,) = (value for name, value in defined.items() if name.startswith("test_"))
    test()


@pytest.mark.parametrize(
    "path",
    sorted(FOLDER.parent.glob("as_test_*/*.py")),
    ids=lambda path: f"{path.parent.name[8:]}-{path.stem}",
)
def test_the_schedule_is_followed_however_reports_word_its_steps(path, monkeypatch):
    for kind in (Action, Act):
        monkeypatch.setattr(kind, "__str__", lambda self: "reworded")
    with pytest.raises(CounterexampleFound, match="violated by this schedule"):
        run(path.read_text(encoding="utf-8"))


@pytest.mark.parametrize(
    ("name", "broken", "correct"),
    [("lost_log", "CoordinatorLogLost", "TwoPhaseCommit"), ("duplicate", "NoBit", "AlternatingBit")],
)
def test_it_passes_on_the_correct_protocol(name, broken, correct):
    run((FOLDER / f"{name}.py").read_text(encoding="utf-8").replace(broken, correct))
