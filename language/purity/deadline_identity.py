"""Refuses ``until is PASSED``. Unlike any other comparison, it calls no method of the deadline."""

import dis
from itertools import pairwise
from pathlib import Path
from types import CodeType, FunctionType

from everyway.language.deadlines import ONLY_HAS_PASSED, PASSED
from everyway.support.errors import ModelError, Place


def refuse_identity_tests(function: FunctionType) -> None:
    """Raise ``ModelError`` if a function tests whether something is ``PASSED``."""
    if function.__globals__.get("PASSED") is PASSED:
        _refuse_in(function.__code__)


def _refuse_in(code: CodeType) -> None:
    for load, test in pairwise(dis.get_instructions(code) if "PASSED" in code.co_names else ()):
        if (load.opname, load.argval, test.opname) == ("LOAD_GLOBAL", "PASSED", "IS_OP"):
            place = Place(Path(code.co_filename).name, test.line_number or code.co_firstlineno)
            raise ModelError(f"{place}: {ONLY_HAS_PASSED}", place=place)
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            _refuse_in(constant)
