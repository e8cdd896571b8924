"""``everyway conform``."""

import json


def test_the_unit_tests_of_a_role_as_json(everyway):
    suite = json.loads(
        everyway("conform", "2pc", "--role", "participant", "--crashes", "1", "--restarts", "1").stdout
    )
    assert (suite["schema"], len(suite["tests"])) == ("everyway-tests/1", 18)
    assert suite["covers"] == {"steps": 4240, "states": 4440, "is_complete": True}


def test_a_model_without_nodes_is_refused(everyway):
    assert "conformance tests need a Protocol with nodes" in everyway.complaint(
        "conform", "job-table", "--role", "w"
    )


def test_a_suite_that_reaches_the_state_limit_is_undecided(everyway):
    result = everyway("conform", "2pc", "--role", "participant", "--max-states", "10")
    assert (result.exit_code, json.loads(result.stdout)["covers"]["is_complete"]) == (3, False)
    assert "undecided: the tests cover only the first" in result.stderr
