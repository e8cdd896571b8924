"""Chang and Roberts' election on a ring: who wins, and with how many messages."""

from fractions import Fraction
from itertools import permutations

import pytest
from explored import states

from everyway import UsageError, check, possible
from everyway.models import ring_election
from everyway.models.ring_election import RingElection, State
from everyway.testing import assert_holds, assert_violated


def arrangements(count):
    """Return every arrangement of the numbers 1 to ``count`` on a ring, up to rotation."""
    return ["-".join(map(str, (count, *rest))) for rest in permutations(range(1, count))]


@pytest.mark.parametrize("arrangement", arrangements(4))
def test_the_greatest_number_wins_in_every_arrangement(arrangement):
    assert_holds(RingElection(arrangement=arrangement), crashes=0)


def test_one_process_elects_itself():
    report = check(RingElection(processes=1))
    assert [one.property.name for one in report.verdicts if not one] == [
        "one leader"
    ]  # which needs two to fail


def messages_if_all_begin(arrangement):
    """Return the minimum and maximum number of election messages over all complete runs."""
    model = RingElection(processes=len(arrangement.split("-")), arrangement=arrangement)
    ends = [world for world in states(model) if all(process.leader for process in world)]
    counts = [world.observer("messages").count for world in ends]
    return min(counts), max(counts)


def test_the_worst_arrangement_takes_the_published_number_of_messages():
    """n(n+1)/2 if the numbers decrease along the ring, and 2n-1 if they increase and all processes start."""
    assert messages_if_all_begin("4-3-2-1")[1] == 4 * 5 // 2
    assert messages_if_all_begin("4-1-2-3")[1] == 2 * 4 - 1
    assert messages_if_all_begin("4-1-2-3")[0] == 4


@pytest.mark.slow
def test_on_average_it_takes_n_times_the_harmonic_number():
    """Averaged over all arrangements, when all processes start: each number travels to the next greater one."""
    most = [messages_if_all_begin(arrangement)[1] for arrangement in arrangements(4)]
    assert Fraction(sum(most), len(most)) == 4 * sum(Fraction(1, k) for k in range(1, 5))


@pytest.mark.parametrize(
    ("variant", "prop", "length"),
    [
        ("forward-smaller", ring_election.the_greatest_leads, 5),
        ("forward-smaller", ring_election.one_leader, 10),
        ("forward-smaller", ring_election.no_more_than_the_worst_case, 11),
        ("equal-numbers", ring_election.one_leader, 6),
        ("swallow-only", ring_election.all_know_at_last, 2),
    ],
)
def test_a_variant_fails(variant, prop, length):
    assert_violated(RingElection.variants()[variant](), prop, length=length)


def test_the_smallest_process_never_leads():
    @possible
    def the_smallest_leads(world):
        """The process with the smallest number leads."""
        return world["P1"].state is State.LEADER

    assert check(RingElection(), the_smallest_leads).verdicts[0].path is None


@pytest.mark.parametrize("arrangement", ["1-2-3", "a-b-c-d", "0-1-2-3"])
def test_an_invalid_arrangement_is_refused(arrangement):
    with pytest.raises(UsageError, match="arrangement must have 4 numbers of 1 or more"):
        check(RingElection(arrangement=arrangement))


def test_a_process_that_loses_its_disk_forgets_the_leader():
    assert_violated(RingElection(2), ring_election.a_leader_stays, wipes=1)
    assert_holds(RingElection(2), ring_election.a_leader_stays, crashes=1, restarts=1)
