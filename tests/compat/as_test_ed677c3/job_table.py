from everyway.models.job_table import ReadThenWrite
from everyway.testing import assert_kept


def test_no_job_twice():
    # Job 1 was done twice.
    assert_kept(
        ReadThenWrite(),
        "no job twice",
        [
            "look(W1, 1)",
            "look(W2, 1)",
            "take(W1, 1)",
            "take(W2, 1)",
            "finish(W1)",
            "finish(W2)",
        ],
    )
