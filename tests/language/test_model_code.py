"""Impure code is found wherever a model keeps it, and pure code in the same places is accepted."""

import array
import contextlib
import dataclasses
import functools
import logging
import queue
import random
import sys
import time
import uuid
from collections import ChainMap, UserDict, UserList, defaultdict, namedtuple
from enum import Enum
from pathlib import Path
from types import MappingProxyType, SimpleNamespace

import numpy as np
import pytest
from attrs import frozen

from everyway import Map, ModelError, Node, Protocol, always, check, choice, never_again, volatile
from everyway.invariants.quantified import every


def clock(*_):
    return time.time() > 0


CLOCK = rf"test_model_code.py, line {clock.__code__.co_firstlineno + 1}, calls time\.time\(\)"


def asking(ask):
    """Return a protocol in which each of two nodes enters if ``ask(name)`` is true."""

    @frozen
    class Worker(Node):
        inside: bool = volatile(False)

        @choice
        def enter(self):
            if not self.inside and ask(self.id):
                return self.become(inside=True)

    class Pair(Protocol):
        def nodes(self):
            return {"A": Worker(), "B": Worker()}

    return Pair()


class Holder:
    def __init__(self, held=None):
        self.held = held


class Policy:
    def method(self):
        return clock()

    @property
    def attribute(self):
        return clock()

    @functools.cached_property
    def cached(self):
        return clock()

    def __call__(self):
        return clock()

    def __getitem__(self, key):
        return clock()


class Descriptor:
    def __get__(self, instance, owner):
        return clock()


class Described:
    value = Descriptor()


class Meta(type):
    def __contains__(cls, item):
        return clock()


class WithMeta(metaclass=Meta): ...


class Mode(Enum):
    TIMED = 1

    def __bool__(self):
        return clock()


@contextlib.contextmanager
def managed():
    yield clock()


def enter(manager):
    with manager() as value:
        return value


def first(held):
    # map calls the function from C, so it must have been found in advance.
    return all(map(held, [0]))


@pytest.mark.parametrize(
    ("kept", "use"),
    [
        (Policy(), lambda kept: kept.method()),
        (Policy(), lambda kept: kept.attribute),
        (Policy(), lambda kept: kept.cached),
        (Policy(), lambda kept: kept()),
        (Policy(), lambda kept: kept[0]),
        (Holder(Holder(Policy())), lambda kept: kept.held.held.attribute),
        (Holder(clock), lambda kept: first(kept.held)),
        ([(clock,)], lambda kept: first(kept[0][0])),
        ({"a": clock}, lambda kept: first(kept["a"])),
        (frozenset({clock}), lambda kept: first(*kept)),
        (UserDict(a=clock), lambda kept: first(kept["a"])),
        (ChainMap({"a": clock}), lambda kept: first(kept["a"])),
        (MappingProxyType({"a": clock}), lambda kept: first(kept["a"])),
        (Map({"a": clock}), lambda kept: first(kept["a"])),
        (SimpleNamespace(a=clock), lambda kept: first(kept.a)),
        (defaultdict(clock), lambda kept: kept.copy()["a"]),
        (functools.partial(clock), first),
        (functools.singledispatch(clock), first),
        (functools.cache(clock), lambda kept: kept()),
        (managed, enter),
        (Described(), lambda kept: kept.value),
        (WithMeta, lambda kept: 0 in kept),
        (Mode.TIMED, bool),
        (Exception(clock), lambda kept: kept.args[0]()),  # opaque, so it is found when it is called
    ],
)
def test_a_clock_is_found_behind_an_object(kept, use):
    with pytest.raises(ModelError, match=CLOCK):
        check(asking(lambda name: use(kept)))


@pytest.mark.parametrize(
    ("ask", "words"),
    [
        (functools.partial(time.monotonic), "time.monotonic"),
        (random.Random, "random.Random"),
        (time.asctime, "time.asctime"),
        (np.random.rand, "rand"),
        *[(getattr(uuid, name), name) for name in ("uuid6", "uuid7", "uuid8") if hasattr(uuid, name)],
    ],
)
def test_other_sources_of_nondeterminism(ask, words):
    with pytest.raises(ModelError, match=rf"calls .*{words}\(\)"):
        check(asking(lambda name: ask() is not None))


class Slotted:
    __slots__ = ("__owner",)

    def take(self, name):
        self.__owner = getattr(self, "_Slotted__owner", name)


class Table(dict):
    def take(self, name):
        self.owner = getattr(self, "owner", name)


class Undeclared:
    def take(self, name):
        type(self).owner = getattr(self, "owner", name)


class Lazy:
    @functools.cached_property
    def owners(self):
        return {}


class Counting:
    def __init__(self, function):
        functools.update_wrapper(self, function)
        self.names = set()

    def __call__(self, name):
        self.names.add(name)


def rebind(_, name):
    global strategy
    strategy = first


strategy = enter


@pytest.mark.parametrize(
    ("kept", "change"),
    [
        (UserDict(), lambda kept, name: kept.setdefault("owner", name)),
        (UserList(), UserList.append),
        (frozendict(owners=set()), lambda kept, name: kept["owners"].add(name)),
        (ChainMap(), lambda kept, name: kept.setdefault("owner", name)),
        (queue.Queue(), lambda kept, name: kept.put(name)),
        (array.array("b"), lambda kept, name: kept.append(1)),
        (np.zeros(1), lambda kept, name: kept.fill(1)),
        (np.random.default_rng(1), lambda kept, name: kept.random()),
        ({}.setdefault, lambda kept, name: kept("owner", name)),
        (functools.partial(dict.setdefault, {}), lambda kept, name: kept("owner", name)),
        (Slotted(), Slotted.take),
        (Table(), Table.take),
        (Undeclared(), Undeclared.take),
        (Lazy(), lambda kept, name: kept.owners.setdefault("owner", name)),
        (Counting(first), lambda kept, name: kept(name)),
        (functools.cache(lambda: {}), lambda kept, name: kept().setdefault("owner", name)),  # noqa: PIE807
        (None, rebind),
    ],
)
def test_a_change_is_found_behind_an_object(kept, change):
    with pytest.raises(ModelError, match=r"changed.* during the check"):
        check(asking(lambda name: [change(kept, name)]))


@dataclasses.dataclass
class Settings:
    names: tuple = ("A", "B")

    @functools.cached_property
    def positions(self):
        return {name: position for position, name in enumerate(self.names)}


@frozen(cache_hash=True)
class Key:
    name: str = "A"


def chain(length):
    return functools.reduce(lambda held, _: Holder(held), range(length), None)


@pytest.mark.parametrize(
    ("kept", "use"),
    [
        (Settings(), lambda kept: kept.positions and repr(kept) and kept == Settings()),
        (namedtuple("Point", "x y")(1, 2), lambda kept: kept._replace(x=2)),
        (functools.cache(lambda: [Holder()]), lambda kept: kept()),
        (random.Random, lambda kept: kept(1).random()),
        (frozendict(A=(1, 2)), lambda kept: kept["A"]),
        (Key(), lambda kept: kept in {Key()}),
        (logging.getLogger("model"), lambda kept: [kept.debug("asked")]),
        (Path("a") / "b", str),
        (chain(3000), lambda kept: kept.held),
    ],
    ids=lambda value: type(value).__name__,
)
def test_constant_objects_with_caches_are_accepted(kept, use):
    report = check(asking(lambda name: use(kept)), always(lambda world: True, name="anything"))
    assert (report.statistics.states, report.findings) == (4, ())


@pytest.mark.parametrize(
    "promise",
    [
        never_again(clock),
        every(Node)(clock),
        always(functools.partial(clock), name="partial"),
        always(Policy().__getitem__, name="method"),
    ],
    ids=["never_again", "every", "partial", "method"],
)
def test_a_clock_is_found_inside_a_promise(promise):
    with pytest.raises(ModelError, match=CLOCK):
        check(asking(bool), promise)


@pytest.fixture
def package(tmp_path, monkeypatch):
    """A package ``local_rules`` that has not been imported yet."""
    folder = tmp_path / "local_rules"
    folder.mkdir()
    (folder / "__init__.py").write_text("")
    (folder / "locks.py").write_text(
        "OWNERS = {}\ndef take(name):\n    return OWNERS.setdefault('owner', name) == name\n"
    )
    (folder / "script.py").write_text("import time\nprint('imported')\ndef ask():\n    return time.time()\n")
    monkeypatch.syspath_prepend(tmp_path)
    yield
    for name in [name for name in sys.modules if name.startswith("local_rules")]:
        del sys.modules[name]


def by_function(name):
    from local_rules.locks import take

    return take(name)


def by_submodule(name):
    from local_rules import locks

    return locks.take(name)


def by_path(name):
    import local_rules.locks

    return local_rules.locks.OWNERS.setdefault("owner", name) == name


def by_script(name):
    if name:
        from local_rules import script

        return script.ask()


@pytest.mark.usefixtures("package")
@pytest.mark.parametrize("take", [by_function, by_submodule, by_path])
def test_a_change_is_found_behind_a_local_import(take):
    with pytest.raises(ModelError, match=r"'OWNERS' .* changed"):
        check(asking(take))


@pytest.mark.usefixtures("package")
def test_a_script_is_imported_only_if_the_model_does_that():
    check(asking(lambda name: by_script("")))
    assert "local_rules.script" not in sys.modules
    with pytest.raises(ModelError, match=r"script.py, line 4, calls time\.time"):
        check(asking(by_script))
