"""Names from release 0.1 still work, and warn with their replacement."""

import abc
import inspect
import pickle
import subprocess
import sys
import warnings
from fractions import Fraction
from types import ModuleType

import pytest
from attrs import frozen

from everyway import Protocol, System, parameter
from everyway.automatic.frontier.space.axes import axes_of
from everyway.models import cap_policies, cluster, crdt, leader_workers, raft, split_brain
from everyway.models.acid import Acid, NoTimeOut
from everyway.models.catalogue import model
from everyway.models.saga import Saga

RETRY_LIMITS = [
    ("2pc", "inquiries"),
    ("alternating-bit", "retries"),
    ("outbox", "retries"),
    ("saga", "retries"),
    ("tcc", "retries"),
]


@pytest.mark.parametrize(("name", "limit"), RETRY_LIMITS)
def test_a_limit_on_retries_is_accepted_and_says_that_it_has_no_effect(name, limit):
    for kind in (model(name), *model(name).variants().values()):
        *others, last = inspect.signature(kind).parameters.values()
        assert last.name == limit
        with pytest.warns(DeprecationWarning, match=f"'{limit}'.*has no effect") as caught:
            made = [
                kind(**{limit: 3}),
                kind(*(one.default for one in others), 3),
                kind.configured(**{limit: "3"}),
            ]
        assert made == [kind()] * 3
        assert [one.filename for one in caught[:2]] == [__file__] * 2


@pytest.mark.parametrize(("name", "limit"), RETRY_LIMITS)
def test_without_the_limit_nothing_warns_and_no_search_raises_it(name, limit):
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        system = System(model(name)())
        assert limit not in [axis.name for axis in axes_of(system)]
    assert limit not in str(system)


@pytest.mark.parametrize(("name", "limit"), RETRY_LIMITS)
def test_a_copy_of_the_file_has_no_limit(name, limit, monkeypatch):
    copy = ModuleType("copied_model")
    monkeypatch.setitem(sys.modules, copy.__name__, copy)
    exec(inspect.getsource(inspect.getmodule(model(name))), vars(copy))
    kind = getattr(copy, model(name).__name__)
    assert (type(kind), kind.__bases__) == (type, (Protocol,))
    assert limit not in [parameter.name for parameter in kind.parameters()]


def test_subclasses_keep_the_positions_and_names_of_their_own_fields():
    @frozen
    class Extended(Saga, abc.ABC):
        extra: int = parameter(0)

    @frozen
    class Limited(Saga):
        retries: int = parameter(0)

    assert (Extended(2, 5).extra, Limited(2, 5).retries, Limited(retries=4).retries) == (5, 5, 4)
    assert [one.name for one in Limited.parameters()] == ["steps", "retries"]
    with pytest.raises(TypeError):
        Saga(1, 2, 3)


def test_a_subclass_without_slots_accepts_the_limit_after_its_own_fields():
    @frozen(slots=False)
    class Extended(Saga):
        extra: int = parameter(0)

    with pytest.warns(DeprecationWarning, match="'retries'.*has no effect"):
        assert Extended(2, 5, 3) == Extended(2, extra=5, retries=3) == Extended(2, 5)


def test_a_variant_is_found_under_its_former_name():
    with pytest.warns(DeprecationWarning, match="use 'no-timeout'"):
        former = Acid.variants()["no-time-out"]()
    assert former.nodes() == NoTimeOut().nodes()


START = next(System(raft.Raft()).initial())


@pytest.mark.parametrize(
    ("function", "arguments", "result"),
    [
        (cluster.throughput, (4, Fraction(10), Fraction(1, 3)), 20),
        (leader_workers.throughput, (6, Fraction(1, 5), Fraction(1)), 5),
        (leader_workers.makespan, (4, 2, Fraction(1, 5), Fraction(1)), Fraction(12, 5)),
        (crdt.added, (frozenset({("A", 1)}), "B", 2), {("A", 1), ("B", 2)}),
        (crdt.total, (frozenset({("A", 1), ("B", 2)}),), 3),
        (raft.all_have_stored, (START,), True),
        (raft.something_is_committed, (START,), False),
        (split_brain.told, ({"N2", "N1"},), "N1 N2"),
        (split_brain.told_pieces, ([{"N3"}, {"N2", "N1"}],), "N1 N2 | N3"),
    ],
)
def test_a_former_function_gives_its_result(function, arguments, result):
    with pytest.warns(DeprecationWarning, match=f"{function.__module__}.{function.__name__} is deprecated: "):
        assert function(*arguments) == result
    assert pickle.loads(pickle.dumps(function)) is function


def test_the_policies_of_a_register_take_the_number_of_replicas():
    def first_check(register, *_, **__):
        raise LookupError(register.replicas)

    with pytest.warns(DeprecationWarning, match="register=Cap"), pytest.raises(LookupError, match="2"):
        cap_policies.what_gives(first_check, replicas=2)


def python(*words):
    return subprocess.run([sys.executable, "-P", *words], capture_output=True, text=True, check=False)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("command", "code", "warning"),
    [
        ("check 2pc --inquiries 2", 0, "'inquiries' of 2pc is deprecated: it has no effect"),
        ("check acid --variant no-time-out --crashes 0", 1, "use 'no-timeout'"),
        ("claims base.degrades --processes 1", 0, "--processes is deprecated: use --on 1"),
        ("claims base.degrades --processes 0", 2, "--processes must be 1 or more"),
    ],
)
def test_former_options_work_and_say_so(command, code, warning):
    done = python("-m", "everyway", *command.split())
    assert done.returncode == code
    assert warning in " ".join(done.stderr.split())
