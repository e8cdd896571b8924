from everyway.models.lease_lock import NoFencing
from everyway.testing import assert_kept


def test_no_stale_write():
    # C1's write landed after C2's, who had the lock later.
    assert_kept(
        NoFencing(),
        "no stale write",
        [
            "C1: ask for lock",
            "C2: ask for lock",
            "L receives acquire from C1: grant",
            "C1 receives granted 1 from L: take lock",
            "C1: write",
            "L times out: let lease run out",
            "L receives acquire from C2: grant",
            "C2 receives granted 2 from L: take lock",
            "C2: write",
            "S receives write 2 from C2: write",
            "S receives write 1 from C1: write",
        ],
    )
