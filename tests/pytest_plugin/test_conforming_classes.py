"""pytest's output for a class decorated with ``conforms.to``."""

import re
from pathlib import Path

PAGE = Path(__file__).resolve().parent.parent.parent / "docs" / "applications/conformance.md"


def example() -> str:
    blocks = re.findall(r"```python\n(.*?)```", PAGE.read_text(encoding="utf-8"), re.S)
    return next(block for block in blocks if "conforms.to(" in block)


def test_the_example_of_the_documentation_passes(session):
    result = session(example())
    result.assert_outcomes(passed=18)
    result.stdout.fnmatch_lines(["TestShop: 18 tests cover 4,240 steps of P1 in 4,440 states of 2pc, *"])


def test_a_failure_lists_the_steps_that_led_to_it(session):
    result = session(example().replace("return self.sent(self.shop.recover())", "return None"))
    result.stdout.fnmatch_lines(
        [
            "*TestShop.test_conforms?PREPARED-restart?*",
            "P1 differs from the model:",
            "  1  receives prepare from C: sends yes to C",
            "  2  crashes and restarts: sends nothing",
            "     but the model sends inquire to C",
        ]
    )
    assert "raceback" not in result.stdout.str()
    assert "another exception" not in result.stdout.str()


def test_a_misspelt_role_is_one_clear_error(session):
    result = session(example().replace('"participant"', '"particpant"'))
    result.assert_outcomes(errors=1)
    result.stdout.fnmatch_lines(["2pc has no role or node 'particpant'. Did you mean 'participant'?*"])
    assert "suite_of" not in result.stdout.str()


def test_a_suite_that_reaches_the_state_limit_fails(session):
    result = session(example().replace("crashes=1, restarts=1", "crashes=1, restarts=1, max_states=10"))
    assert result.parseoutcomes()["failed"] == 1
    result.stdout.fnmatch_lines(
        ["*test_conforms?all-states?*", "undecided: the tests cover only the first *"]
    )
