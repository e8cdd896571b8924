"""The files in ``as_test/`` of an archive were written by ``everyway check --as-test`` of that release."""

import pytest
from releases import distinct_files, files_in

from everyway import Action
from everyway.language.shared import Act
from everyway.testing import CounterexampleFound

SOURCES = {
    f"{release}/{name}": files_in(release, "as_test")[name].decode()
    for release, name in distinct_files("as_test")
}


def run(source):
    defined = {}
    exec(source, defined)
    (test,) = (value for name, value in defined.items() if name.startswith("test_"))
    test()


@pytest.mark.parametrize("name", SOURCES)
def test_the_schedule_is_followed_however_reports_word_its_steps(name, monkeypatch):
    for kind in (Action, Act):
        monkeypatch.setattr(kind, "__str__", lambda self: "reworded")
    with pytest.raises(CounterexampleFound, match="violated by this schedule"):
        run(SOURCES[name])


@pytest.mark.parametrize(
    ("name", "broken", "correct"),
    [("lost_log", "CoordinatorLogLost", "TwoPhaseCommit"), ("duplicate", "NoBit", "AlternatingBit")],
)
def test_it_passes_on_the_correct_protocol(name, broken, correct):
    run(SOURCES[f"0.2/{name}.py"].replace(broken, correct))
