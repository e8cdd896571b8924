"""A pass of a wrong variant names options, and these show its bug."""

import shutil

import pytest
from typer.testing import CliRunner

from everyway.answer.wrong_variants import NO_FAULTS, OPTIONS, describe_missed_bug, options_showing_bug
from everyway.cli.program import app
from everyway.models import paxos, saga
from everyway.support.catalogue import PLACES, model
from everyway.testing import load_module

WRONG = [
    (name, variant)
    for name in PLACES
    for variant, kind in model(name).variants().items()
    if kind.__module__ == model(name).__module__ and kind.__doc__.startswith("Wrong")
]
LISTED = [(name, variant) for name in OPTIONS for variant in OPTIONS[name]]


def exit_code(command):
    return CliRunner().invoke(app, f"check {command} --quiet".split(), catch_exceptions=False).exit_code


def test_only_wrong_variants_are_listed():
    assert set(LISTED) <= set(WRONG)


def test_each_wrong_variant_has_options():
    assert [one for one in WRONG if not options_showing_bug(model(one[0]).variants()[one[1]]())] == []


@pytest.mark.slow
def test_a_pass_names_the_options():
    result = CliRunner().invoke(app, ["check", "2pc", "--variant", "abort-after-yes", "--crashes", "0"])
    assert result.exit_code == 0
    assert "to see its bug, use only these options: --losses 1 -p agreement" in " ".join(
        result.stdout.split()
    )


def test_a_copy_gets_the_options_of_its_original(tmp_path):
    copy = load_module(shutil.copy(saga.__file__, tmp_path / "mine.py"))
    (advice,) = describe_missed_bug(copy.Saga.variants()["volatile-log"]())
    assert advice == (
        "the library's version of this variant is wrong; to see its bug, use only these options: "
        "--crashes 1:O --restarts 1"
    )
    assert describe_missed_bug(copy.Saga()) == []


def test_other_models_get_no_advice():
    class Mine(paxos.AdoptLowest):
        """Wrong: in another way."""

    for other in (paxos.Paxos(), paxos.AcceptOnce(), Mine(), object()):
        assert describe_missed_bug(other) == []


@pytest.mark.slow
@pytest.mark.sampled(4)
@pytest.mark.parametrize(("name", "variant"), LISTED)
def test_the_listed_options_show_the_bug(name, variant):
    assert exit_code(f"{name} --variant {variant} {OPTIONS[name][variant]}") == 1


@pytest.mark.slow
@pytest.mark.campaign
@pytest.mark.parametrize(("name", "variant"), [one for one in WRONG if one not in LISTED])
def test_the_other_bugs_need_no_faults(name, variant):
    assert exit_code(f"{name} --variant {variant} {NO_FAULTS}") == 1


@pytest.mark.slow
@pytest.mark.campaign
@pytest.mark.parametrize(("name", "variant"), LISTED)
def test_the_right_protocol_passes_with_the_listed_options(name, variant):
    bases = model(name).variants()[variant].__mro__
    base = next(kind for kind in bases if not kind.__doc__.startswith("Wrong"))
    right = f"{name} --variant {base.variant}" if base.variant else name
    assert exit_code(f"{right} {OPTIONS[name][variant]}") == 0
