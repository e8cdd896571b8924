"""Copies of models and nodes respect computed defaults, aliases and ``init=False``."""

import copy
import pickle
from functools import cached_property

import pytest
from attrs import Factory, field, frozen, validators

from everyway import ModelError, Node, Protocol, UsageError, always, check, choice, parameter, volatile
from everyway.api.views.regression import source
from everyway.explorer.automatic.frontier.space.axes import axes_of
from everyway.explorer.automatic.mutation.mutants import mutants_of
from everyway.language import System
from everyway.language.arguments import adjustable_parameters, with_parameters
from everyway.language.node import after_crash


def computed(function, **options):
    return field(default=Factory(function, takes_self=True), **options)


@frozen
class Counter(Node):
    _count: int = volatile(0)
    first: int = computed(lambda self: self._count)
    double: int = computed(lambda self: 2 * self._count, init=False)

    @cached_property
    def has_room(self):
        return self._count < 2

    @choice
    def add(self):
        return self.become(_count=self._count + 1) if self.has_room else None


@frozen
class Election(Protocol):
    voters: int = parameter(3, at_least=1)
    _seed: int = 7
    rounds: int = field(default=1, alias="number_of_rounds")
    quorum: int = computed(lambda self: self.voters // 2 + 1)
    deciders: tuple = computed(lambda self: range(self.quorum), converter=tuple)
    total: int = computed(lambda self: self.voters + 1, init=False)

    def nodes(self):
        return {f"v{number}": Counter() for number in range(self.voters)}


def test_computed_parameters_follow_the_others():
    assert with_parameters(Election(seed=1), {"voters": 4, "rounds": 2}) == Election(4, 1, 2, 3, (0, 1, 2))


def test_a_given_or_kept_parameter_stays():
    assert with_parameters(Election(quorum=1), {"voters": 4}) == Election(4, quorum=1)
    assert with_parameters(Election(), {"voters": 4}, kept=["quorum"]) == Election(4, quorum=2)


@pytest.mark.parametrize(
    "copied", [copy.copy, copy.deepcopy, lambda model: pickle.loads(pickle.dumps(model))]
)
def test_a_given_parameter_stays_although_it_equals_the_computed_one(copied):
    assert with_parameters(copied(Election(3, 7, 1, 2)), {"voters": 4}).quorum == 2
    assert with_parameters(copied(Election(3, 7, 1)), {"voters": 4}).quorum == 3


@frozen
class Converted(Election):
    share: float = field(default=50, converter=lambda percent: percent / 100)
    zones: frozenset = field(default=("a", "b"), converter=frozenset)
    fixed: bool = False


def test_a_converter_runs_once():
    assert with_parameters(Converted(), {"voters": 4}, kept=["share"]).share == 0.5
    assert with_parameters(Converted(share=20), {"voters": 4}).share == 0.2


def test_an_argument_that_was_used_up_or_changed_keeps_its_value():
    zones = ["x"]
    models = [Converted(zones=zones), Converted(zones=iter(zones))]
    zones.clear()
    assert [with_parameters(model, {"voters": 4}).zones for model in models] == [{"x"}, {"x"}]


def test_a_regression_test_has_the_given_arguments():
    assert "  Converted(quorum=2, share=20),\n" in source(
        System(Converted(3, quorum=2, share=20)), "safe", []
    )


def test_a_switch_without_more_is_no_axis():
    models = [Converted(), Converted(fixed=True), Converted(fixed=False)]
    assert ["fixed" in [axis.name for axis in axes_of(model)] for model in models] == [False, False, False]


def test_a_handwritten_constructor_gets_its_own_arguments():
    @frozen
    class Handwritten(Protocol):
        voters: int = 1
        quorum: int = 2

        def __init__(self, margin, voters=3):
            self.__attrs_init__(voters, voters // 2 + margin)

    assert adjustable_parameters(Handwritten(1)) == {"voters": 3}
    assert with_parameters(Handwritten(1), {"voters": 6}).quorum == 4


def test_a_default_that_is_filled_in_after_construction_follows_the_others():
    @frozen
    class Filled(Protocol):
        voters: int = 3
        quorum: int | None = None

        def __attrs_post_init__(self):
            object.__setattr__(self, "quorum", self.quorum or self.voters // 2 + 1)

    assert with_parameters(Filled(5), {"voters": 6}) == Filled(6, 4)
    assert adjustable_parameters(Filled(5, 2)) == {"voters": 5, "quorum": 2}


def test_a_computed_closure_follows_the_others():
    @frozen
    class Closing(Protocol):
        voters: int = 3
        size: object = computed(lambda self: lambda: self.voters)

    assert with_parameters(Closing(), {"voters": 4}).size() == 4
    assert with_parameters(Closing(size=lambda: 9), {"voters": 4}).size() == 9


def test_the_automatic_search_varies_no_computed_or_private_parameter():
    assert [axis.name for axis in axes_of(System(Election())) if not axis.is_fault] == ["voters", "rounds"]


def test_a_validator_reports_only_its_message():
    @frozen
    class Bounded(Node):
        _count: int = field(default=0, validator=validators.in_([0]))

        @choice
        def add(self):
            return self.become(_count=1)

    @frozen
    class Validated(Protocol):
        tries: int = field(default=1, validator=validators.in_([1, 2]))

        def nodes(self):
            return {"counter": Bounded()}

    with pytest.raises(UsageError, match=r"^validated: 'tries' must be in \[1, 2\] \(got 5\)\.$"):
        Validated.configured(tries="5")
    with pytest.raises(ModelError, match=r"raised ValueError: '_count' must be in \[0\] \(got 1\) \("):
        check(Validated())


def test_parameters_are_configured_by_name():
    assert Election.configured(rounds="2", _seed="1") == Election(3, 1, 2)
    with pytest.raises(UsageError, match="computes 'total' itself"):
        Election.configured(total="9")


def test_a_node_keeps_a_computed_default_and_recomputes_what_its_constructor_does_not_take():
    after = Counter().add().state
    assert (after._count, after.first, after.double) == (1, 0, 2)
    assert after_crash(after, Counter()) == Counter()


def test_a_check_with_crashes_accepts_private_and_derived_fields():
    @always
    def small(world):
        return all(node.double <= 4 for node in world.nodes(Counter))

    report = check(Election(1), [small], crashes=1, restarts=1, deadlock=False)
    assert report["small"].outcome.name == "HOLDS"


def test_a_cached_property_is_mutated():
    mutants = [mutant.words for mutant in mutants_of(Election()) if mutant.method.endswith("has_room")]
    assert mutants == ["compares 'self._count <= 2' instead of 'self._count < 2'"]
