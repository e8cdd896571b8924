"""Each module that reads frames, bytecode or the garbage collector is listed here, and its assumptions are tested.

``everyway/inspection/interpreter.py`` tests the same kinds of assumptions at run time, and refuses an interpreter that
breaks one. ``tests/code/test_snapshot.py`` tests the layout of frames.
"""

import asyncio
import dis
import gc
import os
import re
import subprocess
import sys
from functools import lru_cache

import numpy as np
import pytest
from attrs import frozen
from testkit.source_files import FILES

from everyway import ModelError, Node, Protocol, always, check, choice, durable
from everyway.inspection import contents, frames, interpreter
from everyway.inspection.references import references_of
from everyway.support.errors import InstallationError

READERS = {
    "the call stack": (
        r"_getframe|currentframe|_current_frames|walk_stack|walk_tb|\b(f_back|f_code|f_globals|f_locals|tb_frame)\b",
        """
        code.captions code.databases.nondeterminism code.error_clauses code.facade code.programming_errors
        code.retrying
        code.runtime.event_loop code.runtime.execution code.runtime.sandbox code.service_call code.state.snapshot
        code.task_sets counterexamples.values.invocation explorer.executors.local explorer.control.interrupts
        explorer.control.stuck_calls explorer.control.unraisable explorer.control.watchdog inspection.inputs
        inspection.interception inspection.loading inspection.monitoring inspection.name_clashes
        inspection.ownership inspection.places
        inspection.settings language.deadlines.value language.node
        language.purity.determinism language.purity.dropped_steps live.actors.background
        live.actors.checker live.actors.child live.actors.endings live.actors.event_loops live.actors.files
        live.actors.futures live.actors.nondeterminism live.actors.set_usage live.actors.shared_memory
        live.actors.source_lines live.actors.threads live.file_locks live.races.frameworks.django_views
        live.races.frameworks.request live.races.frameworks.view_call live.serial.calls
        proofs.protocols.audit.dead_code proofs.protocols.audit.tracing support.caller_warning support.errors
        support.import_finder
        """,
    ),
    "suspended frames": (
        r"\b(cr|gi|ag|gr)_(frame|await|yieldfrom)\b|\bread_frame\b",
        """
        code.captions code.databases.nondeterminism code.runtime.execution code.service_call code.state.snapshot
        code.error_clauses inspection.contents inspection.frames language.purity.dropped_steps live.actors.background
        live.actors.event_loops live.actors.source_lines
        """,
    ),
    "source positions": (
        r"\bco_(positions|lines)\b|\bf_lasti\b|instruction\.positions",
        """
        code.state.snapshot counterexamples.conditions.idle explorer.control.watchdog inspection.contents
        inspection.source language.deadlines.value language.purity.dropped_steps live.actors.nondeterminism
        live.races.frameworks.django_views proofs.protocols.audit.campaign proofs.protocols.audit.dead_code
        proofs.protocols.audit.tracing
        """,
    ),
    "bytecode": (
        r"\bdis\.|\binstructions_of\b|\bco_(code|consts|names|exceptiontable)\b",
        """
        code.service_call explorer.engines.disagreement explorer.growth.largest_number
        explorer.mistakes.slips.assumptions explorer.mistakes.slips.undecorated explorer.provenance.fingerprint
        inspection.name_clashes inspection.references inspection.source invariants.machinery.state_constraint
        invariants.machinery.sufficient_condition language.handler language.purity.asserts
        language.deadlines.value language.purity.deadline_identity
        language.purity.determinism language.purity.dropped_steps live.actors.nondeterminism live.actors.set_usage
        live.actors.shared_memory live.actors.threads live.races.frameworks.django_views
        proofs.protocols.audit.dead_code
        """,
    ),
    "the garbage collector": (
        r"\bgc\.get_(referents|referrers|objects)\b|\bgetrefcount\b",
        """
        code.databases.adapter code.error_clauses code.state.locations code.state.memory code.state.snapshot
        explorer.engines.tables.arrays explorer.mistakes.purity inspection.attributes inspection.frames
        live.actors.nondeterminism live.actors.probes live.actors.semaphores live.actors.shared_values
        live.actors.threads live.actors.zygote live.interpreters.transfer live.postgres.libraries
        """,
    ),
    "asyncio's private state": (
        r"\b_(enter|leave)_task\b|\b_asyncio_awaited_by\b",
        "code.error_clauses inspection.outer_loop live.races.frameworks.starlette",
    ),
    "trace events": (
        r"\bset(trace|profile)\b|\bsys\.monitoring\b",
        """
        code.databases.nondeterminism counterexamples.values.invocation inspection.monitoring live.actors.checker
        live.actors.set_usage live.actors.shared_memory live.actors.source_lines live.races.frameworks.django
        live.races.frameworks.django_views live.races.frameworks.flask live.races.hunter live.serial.calls
        proofs.protocols.audit.tracing
        """,
    ),
}
"""What is read, with a pattern that finds such code, and the modules below ``everyway`` that have it."""


@pytest.mark.parametrize("subject", READERS)
def test_each_reader_is_listed(subject):
    """Before you add a module, make sure that a self-test covers what it assumes."""
    pattern, listed = READERS[subject]
    found = {name for name, path in FILES.items() if re.search(pattern, path.read_text("utf-8"))}
    assert found - {interpreter.__name__} == {f"everyway.{name}" for name in listed.split()}


SELF_TESTS = {
    **interpreter.FOR_ALL_CHECKS,
    **interpreter.FOR_TRACING,
    **interpreter.FOR_MONITORING,
    **interpreter.FOR_ASYNCIO,
}


@pytest.mark.parametrize("assumption", SELF_TESTS)
def test_this_interpreter_passes_the_self_test_and_keeps_its_hooks(assumption):
    hooks = sys.gettrace(), sys.getprofile()
    assert SELF_TESTS[assumption]() is True
    assert (sys.gettrace(), sys.getprofile()) == hooks


def renaming(old):
    """Return a ``dis.get_instructions`` for an interpreter in which an instruction has another name."""
    real = dis.get_instructions
    return lambda code: (one._replace(opname="NEW") if one.opname == old else one for one in real(code))


OPERATIONS = """
    LOAD_GLOBAL STORE_GLOBAL LOAD_ATTR STORE_ATTR STORE_SUBSCR STORE_DEREF LOAD_SMALL_INT IMPORT_NAME FOR_ITER
"""


@pytest.mark.parametrize(
    ("owner", "name", "changed", "assumption"),
    [
        (interpreter, "partial", lambda function: lambda: function(), "frame of its caller"),
        (interpreter, "coroutine", lambda _: iter, "suspended coroutine"),
        *((dis, "get_instructions", renaming(old), "the bytecode") for old in OPERATIONS.split()),
        (gc, "get_referents", lambda *_: [], "what built-in objects hold"),
        (gc, "is_tracked", lambda _: False, "what built-in objects hold"),
        (interpreter, "cache_entries", lambda _: [], "entries of a functools cache"),
        (asyncio.tasks, "_enter_task", lambda *_: None, "current task can be left"),
        (interpreter, "closure_of", lambda _: {}, "what would handle an exception"),
        (sys, "settrace", lambda _: None, "trace and profile"),
        (sys, "setprofile", lambda _: None, "trace and profile"),
        (sys.monitoring, "set_events", lambda *_: None, "sys.monitoring reports"),
        (sys.monitoring, "set_local_events", lambda *_: None, "sys.monitoring reports"),
    ],
)
def test_an_interpreter_that_behaves_differently_is_refused(
    owner, name, changed, assumption, monkeypatch, request
):
    for cached in (interpreter.instructions_of, interpreter.assigns_nonlocals):
        cached.cache_clear()
        request.addfinalizer(cached.cache_clear)
    with monkeypatch.context() as patch:
        patch.setattr(owner, name, changed)
        with pytest.raises(InstallationError, match=assumption):
            interpreter.require(SELF_TESTS)


@pytest.mark.slow
def test_a_check_without_column_numbers_is_refused():
    """Two lambdas on one line could not be told apart."""
    command = [
        sys.executable,
        "-X",
        "no_debug_ranges",
        "-B",
        "-m",
        "everyway",
        "check",
        "2pc",
        "--crashes",
        "0",
    ]
    done = subprocess.run(command, capture_output=True, text=True)
    assert (done.returncode, done.stdout) == (2, "")
    assert "no_debug_ranges remove them" in done.stderr


def test_every_instruction_that_takes_a_name_is_known():
    """The analyses overlook a new one. Teach it to each reader of bytecode before you add it here."""
    known = """
        DELETE_ATTR DELETE_DEREF DELETE_FAST DELETE_GLOBAL DELETE_NAME IMPORT_FROM IMPORT_NAME LOAD_ATTR LOAD_CLOSURE
        LOAD_DEREF LOAD_FAST LOAD_FAST_AND_CLEAR LOAD_FAST_BORROW LOAD_FAST_BORROW_LOAD_FAST_BORROW LOAD_FAST_CHECK
        LOAD_FAST_LOAD_FAST LOAD_FROM_DICT_OR_DEREF LOAD_FROM_DICT_OR_GLOBALS LOAD_GLOBAL LOAD_NAME LOAD_SUPER_ATTR
        MAKE_CELL STORE_ATTR STORE_DEREF STORE_FAST STORE_FAST_LOAD_FAST STORE_FAST_MAYBE_NULL STORE_FAST_STORE_FAST
        STORE_GLOBAL STORE_NAME INSTRUMENTED_LOAD_SUPER_ATTR
    """
    assert {dis.opname[code] for code in (*dis.hasname, *dis.haslocal, *dis.hasfree)} == set(known.split())


def test_a_view_counts_as_a_reference_to_its_array():
    """``explorer/engines/tables/arrays.py`` resizes an array in place only if it has no further reference."""
    array = np.zeros(4)
    alone = sys.getrefcount(array)
    view = array[1:][1:]
    assert sys.getrefcount(array) == alone + 1
    del view
    assert sys.getrefcount(array) == alone


@pytest.mark.parametrize("size", [None, 4])
def test_the_keys_of_a_cache_are_among_its_referents(size):
    """``explorer/mistakes/purity.py`` finds them in a dict, or else directly."""
    cached = lru_cache(size)(lambda *key: None)
    cached("first", "second")
    held = [key for one in gc.get_referents(cached) for key in (one if type(one) is dict else [one])]
    assert ("first", "second") in held


def test_the_readers_of_bytecode_in_live_tests_recognize_their_patterns():
    from everyway.live.actors import nondeterminism, set_usage, shared_memory

    def code(body):
        namespace = {}
        exec(f"def function(a, i):\n {body}", namespace)
        return namespace["function"].__code__

    for body in (
        "a.x = 1",
        "a[i] = 1",
        "a[i:i] = []",
        "a[:] = []",
        "a[i] += 1",
        "del a[i]",
        "global g; g = 1",
    ):
        assert shared_memory._may_write(code(body)), body
    assert not shared_memory._may_write(code("return a.x[i]"))
    assert list(shared_memory._used_as_a_whole(code("return a.x, i"))) == ["x", "i"]
    for body in ("{a, i}", "for x in {1, 2}: pass", "{x for x in a}", "set(x for x in a)", "a.keys() & i"):
        assert set_usage._builds_set(code(body)), body
    assert not set_usage._builds_set(code("return a in {1, 2}"))
    for body in ("for x in a: pass", "[x for x in a]"):
        assert nondeterminism._has_loop(code(body)), body


def test_a_global_that_is_read_in_any_scope_is_found():
    def function():
        class Local:
            separator = os.sep

        return [os.curdir for _ in "a"], (os.pardir for _ in "a"), lambda: os.linesep, t"{os.extsep}"

    found = {one.name for one in references_of(function, lambda *_: False)}
    assert found >= {"sep", "curdir", "pardir", "linesep", "extsep"}


def over_equal_items():
    for item in (0,) * 99:  # noqa: UP028
        yield item


def over_a_range():
    for _ in range(99):
        yield 0


def counting():
    count = [0]
    while True:
        count[0] += 1
        yield 0


def delegating():
    yield from over_equal_items()


@pytest.mark.parametrize("make", [over_equal_items, over_a_range, counting, delegating])
def test_a_handler_that_advances_a_started_generator_is_refused(make):
    numbers = make()
    next(numbers)

    @frozen
    class Reader(Node):
        last: int = durable(-1)

        @choice
        def read(self):
            return self.become(last=next(numbers))

    class Reading(Protocol):
        def nodes(self):
            return {"reader": Reader()}

    with pytest.raises(ModelError, match=r"'numbers'.* changed during the check"):
        check(Reading(), always(lambda world: world["reader"].last < 1, name="small"))


def test_a_generator_counts_as_unchanged_only_if_its_frame_can_be_read(monkeypatch):
    numbers = over_equal_items()
    next(numbers)

    def is_unchanged():
        return contents.snapshot(numbers, lambda _: False) == contents.snapshot(numbers, lambda _: False)

    assert is_unchanged()
    monkeypatch.setattr(frames, "shows_loop_positions", lambda: False)
    assert not is_unchanged()
