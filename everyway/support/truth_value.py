"""Truth values: NumPy's, and those of results, which are false only in ``assert check(...)``."""

from __future__ import annotations

import dis
import sys
import warnings
from types import FrameType, FunctionType

_CHECKING_FUNCTIONS = frozenset(
    {"check", "climb", "simulate", "explore", "replay", "prove_protocol", "check_history", "explain_logs"}
)
"""These always return a result. An ``assert`` of another call, such as ``reports.get(name)``, may test for None."""
_AUXILIARY_INSTRUCTIONS = ("EXTENDED_ARG", "NOP", "NOT_TAKEN", "TO_BOOL")


class TruthValueWarning(UserWarning):
    """A result that is no success was used as a condition, where it counts as true."""


def is_numpy_bool(value: object) -> bool:
    """Return whether a value is NumPy's True or False, without importing NumPy."""
    return type(value) is getattr(sys.modules.get("numpy"), "bool_", None)


def true_with_warning(is_success: bool, outcome: str, advice: str = "use assert_holds") -> bool:
    """Implement ``__bool__`` of a result: return True, as released programs expect, but warn unless it is a success.

    The exception is an ``assert`` of the checking call itself, which can only mean that the promises hold.
    """
    caller = sys._getframe(2)
    if is_success or str(caller.f_globals.get("__name__")).partition(".")[0] == "everyway":
        return True
    asserted = _names_in_asserted_call(caller) & _CHECKING_FUNCTIONS
    if outcome == "unknown":
        asserted.discard("simulate")  # random runs have no better outcome
    if asserted:
        return False
    warnings.warn(
        f"the outcome is '{outcome}', but the result counts as true here. In a test, {advice}. "
        f"To test for None, write 'is not None'.",
        TruthValueWarning,
        stacklevel=3,
    )
    return True


def _names_in_asserted_call(frame: FrameType) -> set[str]:
    """If a frame is asserting the result of a call, return the names in that call, with aliases resolved.

    This reads the bytecode, because a program from standard input or a prompt has no source.
    """
    code = [one for one in dis.get_instructions(frame.f_code) if one.opname not in _AUXILIARY_INSTRUCTIONS]
    call = _asserted_call(code, frame.f_lasti)
    if call is None or call.positions is None:
        return set()
    lines = range(call.positions.lineno or 0, (call.positions.end_lineno or 0) + 1)
    variables = {**frame.f_globals, **frame.f_locals}
    names = set()
    for one in code:
        is_in_call = one.offset < call.offset and one.positions and one.positions.lineno in lines
        for name in _names_of(one) if is_in_call else ():
            value = variables.get(name)
            names.add(value.__name__ if isinstance(value, FunctionType) else name)
    return names


def _asserted_call(code: list[dis.Instruction], offset: int) -> dis.Instruction | None:
    """Return the call whose result an ``assert`` tests at an offset; None if the code there is anything else.

    Python compiles ``assert f()`` to the call and a jump, whose false branch loads ``AssertionError``. pytest rewrites
    it to ``@py_assert1 = f()`` and ``if not @py_assert1: ...``.
    """
    before = [one for one in code if one.offset < offset]
    jump, *after = code[len(before) :]
    if jump.opname.endswith("_IF_FALSE"):
        false_branch = next(one for one in code if one.offset >= jump.argval)
    elif jump.opname.endswith("_IF_TRUE"):
        false_branch = after[0]
    else:
        return None
    is_assert = false_branch.opname == "LOAD_ASSERTION_ERROR" or (
        false_branch.opname == "LOAD_COMMON_CONSTANT" and false_branch.argrepr == "AssertionError"
    )
    tested = set(_names_of(before[-1]))
    if any(name.startswith("@py_assert") for name in tested):
        is_assert = True
        while set(_names_of(before[-1])) == tested:  # the store and the load
            before.pop()
    return before[-1] if is_assert and before[-1].opname.startswith("CALL") else None


def _names_of(instruction: dis.Instruction) -> tuple[str, ...]:
    """Return the variables or the attribute that an instruction loads or stores."""
    if instruction.opcode not in (*dis.hasname, *dis.haslocal, *dis.hasfree):
        return ()
    return instruction.argval if isinstance(instruction.argval, tuple) else (instruction.argval,)
