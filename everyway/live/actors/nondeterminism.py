"""Notes where the user's code depends on something that is fixed in actors, but differs between real processes.

A fork cannot get another hash seed, because its dictionaries were built with the old one. So these uses are named.

A short id is not recognised if it is joined from calls of ``choice``, or shortened later.
"""

import builtins
import datetime
import enum
import functools
import gc
import itertools
import linecache
import os
import random
import re
import secrets
import sys
import traceback
import uuid
from collections.abc import Callable, Collection, Iterable
from types import BuiltinMethodType, CodeType, FrameType, FunctionType, MethodType, ModuleType
from typing import Any

from everyway.inspection.interception import replacement_of
from everyway.inspection.references import instructions_of

from ..differences import Difference, Differences, describe_choice
from .source_lines import user_frames, user_line

MANY_OUTCOMES = 100_000
"""A draw among this many values makes an id, not a choice."""
MIN_ALPHABET = 10
_DRAWS = (
    "random",
    "uniform",
    "randint",
    "randrange",
    "choice",
    "choices",
    "sample",
    "shuffle",
    "getrandbits",
)
_DISTRIBUTIONS = ("triangular", "gauss", "normalvariate", "expovariate")
_NUMPY_DRAWS = ("random", "rand", "randint", "uniform", "normal", "choice", "shuffle", "permutation")
_ID_MAKERS: tuple[tuple[ModuleType, tuple[str, ...]], ...] = (
    (secrets, ("token_bytes", "token_hex", "token_urlsafe", "randbits")),
    (os, ("urandom",)),
    (random, ("randbytes",)),
    (uuid, ("uuid4",)),
)
_SLICE = re.compile(rb"(?:\.hex(?:\(\))?|\))?\[(?:0?:(\d+)|-(\d+):)\]")
"""What follows the call in ``uuid4().hex[:4]`` or ``str(uuid4())[-4:]``."""
_REMAINDER = re.compile(rb"\.int ?% ?(\d+)")
"""What follows the call in ``uuid4().int % 100``."""
_SET_ITERATOR = type(iter(set[str]()))
_ADVICE = "All actors have the test's hash seed, while real processes each have their own (PYTHONHASHSEED)"


class NondeterminismWatch:
    """Replaces ``hash`` and the functions of ``random`` by ones that report. Create it in the fork server.

    Args:
        differences: receives the reports.
        namespaces: the global variables of the user's modules.
        has_peers: whether there are several actors or restarts, which could disagree about a hash.
    """

    actor = ""
    """Nothing is reported until this is set."""

    def __init__(
        self, differences: Differences, namespaces: Iterable[dict[str, Any]], *, has_peers: bool
    ) -> None:
        self._differences, self._has_peers = differences, has_peers
        self._is_seeded = False
        self._inspected: set[tuple[CodeType, int]] = set()
        self._watch_generators(namespaces)
        self._watch_new_generators()
        self._watch_numpy()
        if has_peers:
            self._watch_hash()

    # Random numbers.

    def _watch_generators(self, namespaces: Iterable[dict[str, Any]]) -> None:
        wrappers: dict[Any, Callable[..., Any]] = {}
        for module, names in (
            (random, (*_DRAWS, *_DISTRIBUTIONS, "seed")),
            (secrets, ("choice", "randbelow")),
        ):
            for name in names:
                if _is_original(original := getattr(module, name)):  # and not the test's mock
                    wrappers[original] = self._wrap_draw(name, original)
                    setattr(module, name, wrappers[original])
        for module, makers in _ID_MAKERS:
            for name in makers:
                if _is_original(original := getattr(module, name)):
                    wrappers[original] = self._wrap_id_maker(name, original)
                    setattr(module, name, wrappers[original])
        for namespace in namespaces:
            for variable, value in list(namespace.items()):
                if _is_original(value) and value in wrappers:  # from random import choice
                    namespace[variable] = wrappers[value]
                elif type(value) in (random.Random, random.SystemRandom) and "random" not in vars(value):
                    self._watch_generator(value)

    def _watch_generator(self, generator: random.Random) -> None:
        for name in (*_DRAWS, *_DISTRIBUTIONS):
            setattr(generator, name, self._wrap_draw(name, getattr(generator, name)))

    def _watch_new_generators(self) -> None:
        initialize = random.Random.__init__

        def initialize_and_watch(generator: random.Random, x: Any = None) -> None:
            initialize(generator, x)
            if x is None and user_line(sys._getframe(1)):  # x is the seed
                self._watch_generator(generator)

        random.Random.__init__ = initialize_and_watch  # type: ignore[method-assign, assignment]

    def _wrap_draw(self, name: str, function: Callable[..., Any]) -> Callable[..., Any]:
        def draw(*arguments: Any, **options: Any) -> Any:
            result = function(*arguments, **options)
            if self.actor and name == "seed":
                self._is_seeded = any(argument is not None for argument in arguments)
            elif self.actor and not self._is_seeded:
                self._differences.note(Difference.DRAWS_NUMBERS)
                if (line := user_line(sys._getframe(1))) and not _makes_id(name, arguments, result):
                    self._differences.note(
                        Difference.RANDOM_CHOICE, describe_choice(self.actor, f"at {line}")
                    )
            return result

        return replacement_of(function, draw)

    def _wrap_id_maker(self, name: str, function: Callable[..., Any]) -> Callable[..., Any]:
        def make_id(*arguments: Any, **options: Any) -> Any:
            result, caller = function(*arguments, **options), sys._getframe(1)
            if self.actor and (line := user_line(caller)):
                size = next(iter((*arguments, *options.values())), None)
                if _count_ids(name, size, caller) < MANY_OUTCOMES:
                    place = f"of a short id at {line}"
                    self._differences.note(Difference.RANDOM_CHOICE, describe_choice(self.actor, place))
            return result

        return replacement_of(function, make_id)

    def _watch_numpy(self) -> None:
        if (module := sys.modules.get("numpy.random")) is None:
            return
        for name in _NUMPY_DRAWS:
            setattr(module, name, self._wrap_draw("numpy", getattr(module, name)))
        make_generator = module.default_rng

        def default_rng(seed: Any = None) -> Any:
            if seed is None and self.actor and (line := user_line(sys._getframe(1))):
                self._differences.note(Difference.RANDOM_CHOICE, describe_choice(self.actor, f"at {line}"))
            return make_generator(seed)

        vars(module)["default_rng"] = default_rng

    # The hash seed.

    def _watch_hash(self) -> None:
        real_hash = builtins.hash
        seeded_calls = 0

        def reporting_hash(value: Any, /) -> int:
            nonlocal seeded_calls
            if not self.actor:
                return real_hash(value)
            # The __hash__ of a dataclass or the like calls this function again, with its fields.
            caller, calls_before = sys._getframe(1), seeded_calls
            result = real_hash(value)
            if _depends_on_seed(value):
                seeded_calls += 1
            if seeded_calls > calls_before and (line := user_line(caller)) and not _hashes_key(caller):
                text = f"{self.actor} uses hash() of a string at {line}. {_ADVICE}. Use zlib.crc32 or hashlib"
                self._differences.note(Difference.HASH, text)
            return result

        builtins.hash = replacement_of(real_hash, reporting_hash)

    def note_request(self) -> None:
        """Report a request that is sent from a loop over a set of strings, or over a list that was made from one."""
        if not self._has_peers or Difference.SET_ORDER in self._differences:
            return
        loops = [frame for frame in user_frames() if _has_loop(frame.f_code)]
        if all((frame.f_code, frame.f_lasti) in self._inspected for frame in loops):
            return
        self._inspected.update((frame.f_code, frame.f_lasti) for frame in loops)
        # A running frame hides its iterators, but the collector lists them. It leaves out all from before the fork.
        iterators = (one for one in gc.get_objects() if type(one) is _SET_ITERATOR)
        if not any(map(_has_seeded_order, gc.get_referents(*iterators))):
            loops = [frame for frame in loops if _lists_a_set(frame)]
        if loops:
            self._differences.note(
                Difference.SET_ORDER,
                f"{self.actor} sends requests in the order of a set of strings, at {user_line(loops[0])}. {_ADVICE}, "
                f"so their orders would differ. Loop over sorted(...)",
            )

    # The host.

    def note_host_name(self, caller: FrameType) -> None:
        """Report that a frame has asked for the name of the host."""
        if self.actor and self._has_peers and (line := user_line(caller)):
            text = f"{self.actor} reads the host's name at {line}, which is the same for all actors"
            self._differences.note(Difference.HOST_NAME, text)


def _is_original(value: Any) -> bool:
    return type(value) in (MethodType, BuiltinMethodType, FunctionType)


def _count_ids(name: str, size: int | None, caller: FrameType) -> int:
    """Return how many values a call can give, up to 2 ** 64, including a slice or remainder directly after it."""
    bits = [64]
    if size is not None:
        bits.append(size if name == "randbits" else 8 * size)
    positions = itertools.islice(caller.f_code.co_positions(), caller.f_lasti // 2, None)
    _, line, _, column = next(positions)
    if line and column:
        rest = linecache.getline(caller.f_code.co_filename, line).encode()[column:]
        if found := _REMAINDER.match(rest):
            return int(found[1])
        if found := _SLICE.match(rest):
            is_hexadecimal = name in ("uuid4", "token_hex") or rest.startswith(b".hex")
            bits_per_item = 4 if is_hexadecimal else 6 if name == "token_urlsafe" else 8
            bits.append(bits_per_item * int(found[1] or found[2]))
    return 1 << min(bits)


def _makes_id(name: str, arguments: tuple[Any, ...], result: Any) -> bool:
    if name in ("choice", "choices", "sample") and arguments:
        if not isinstance(arguments[0], str) or len(arguments[0]) < MIN_ALPHABET:
            return False
        # The length of an id that is made of single choices is not known.
        return name == "choice" or len(arguments[0]) ** min(len(result), 64) >= MANY_OUTCOMES
    if name == "getrandbits" and arguments:
        return bool(2 ** arguments[0] >= MANY_OUTCOMES)
    return name in ("randint", "randrange", "randbelow") and max(arguments, default=0) >= MANY_OUTCOMES


def _depends_on_seed(value: Any) -> bool:
    if isinstance(value, (tuple, frozenset)):
        return any(map(_depends_on_seed, value))
    return isinstance(value, (str, bytes, datetime.date, enum.Enum)) and not isinstance(value, int)


def _hashes_key(frame: FrameType) -> bool:
    return any(caller.f_code.co_name == "__hash__" for caller, _ in traceback.walk_stack(frame))


def _has_seeded_order(items: Collection[Any]) -> bool:
    return len(items) > 1 and any(map(_depends_on_seed, items))


@functools.cache
def _has_loop(code: CodeType) -> bool:
    return any(instruction.opname == "FOR_ITER" for instruction in instructions_of(code))


def _lists_a_set(frame: FrameType) -> bool:
    """Return whether a function has ``list(set(...))``, ``list(a_set)`` or the like, and sorts nothing.

    A loop over a list has no iterator object. So the function must also hold a string, which may be the current item.
    """
    code, variables = frame.f_code, frame.f_locals
    if {"sort", "sorted"} & set(code.co_names) or not any(map(_depends_on_seed, variables.values())):
        return False
    sets = [name for name, value in variables.items() if type(value) in (set, frozenset)]
    return any(
        outer.opname == "LOAD_GLOBAL"
        and outer.argval in ("list", "tuple")
        and (inner.opname == "BUILD_SET" or inner.argval in ("set", "frozenset") or inner.argval in sets)
        for outer, inner in itertools.pairwise(instructions_of(code))
    )
