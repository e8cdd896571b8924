"""Finds what a function refers to: names in its bytecode, globals, module attributes, its closure and its defaults."""

import ast
import dis
import importlib
import importlib.util
import re
import sys
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from functools import cache, lru_cache
from itertools import accumulate, pairwise
from pathlib import Path
from types import CellType, CodeType, FunctionType, ModuleType
from typing import Any, NamedTuple

from .attributes import UNSET
from .lazy_imports import lazy_packages, resolve_lazy_import

IsModelFile = Callable[[str, str], bool]
"""Returns whether a module belongs to the model, given its name and its file."""

_GLOBAL_OPERATIONS = ("LOAD_GLOBAL", "STORE_GLOBAL", "DELETE_GLOBAL", "LOAD_NAME")
_ATTRIBUTE_OPERATIONS = ("LOAD_ATTR", "STORE_ATTR", "DELETE_ATTR")


class Reference(NamedTuple):
    """A name in the namespace of a module."""

    space: dict[str, Any]
    name: str
    where: str
    """Its description, e.g. "the global variable 'holder' of locks.py"."""
    is_written: bool = False


def references_of(function: FunctionType, is_model_file: IsModelFile) -> Iterator[Reference]:
    """Yield the globals and module attributes that a function uses, also through its own import statements.

    For ``module.name`` only the attribute is yielded. A module is yielded itself where it is used as a value.
    """
    space = function.__globals__
    file = Path(function.__code__.co_filename).name
    names = names_in(function.__code__)
    if "globals" in names:
        yield from all_references(space)
    for code in nested_codes(function.__code__):
        for module in _model_modules(imports_in(code, space.get("__package__")), is_model_file):
            yield from _used_attributes(module, names)
        instructions = instructions_of(code)
        owner: ModuleType | None = None
        for position, instruction in enumerate(instructions):
            name, operation = instruction.argval, instruction.opname
            is_written = operation.startswith(("STORE", "DELETE"))
            reference = None
            if operation in _GLOBAL_OPERATIONS and (name in space or is_written):
                reference = Reference(space, name, f"the global variable '{name}' of {file}", is_written)
            elif operation in _ATTRIBUTE_OPERATIONS and owner is not None:
                reference = _attribute(vars(owner), name, is_written)
            owner = None
            if reference is not None:
                resolve_lazy_import(reference.space, name)
                value = reference.space.get(name)
                is_dereferenced = (
                    not is_written and instructions[position + 1].opname in _ATTRIBUTE_OPERATIONS
                )
                if is_dereferenced and issubclass(type(value), ModuleType):
                    owner = value
                else:
                    yield reference


def all_references(space: dict[str, Any]) -> Iterator[Reference]:
    """Yield everything that a module defines, for code that looks up names at run time."""
    for name in list(space):
        resolve_lazy_import(space, name)
        if not name.startswith(("__", "@")) and not issubclass(type(space.get(name)), ModuleType):
            yield _attribute(space, name)


def nested_codes(code: CodeType) -> Iterator[CodeType]:
    """Yield a function's code and that of its nested functions."""
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from nested_codes(constant)


def names_in(code: CodeType, *, strings: bool = False) -> dict[str, None]:
    """Return the global and attribute names that code mentions, also in nested functions, as an ordered set.

    With ``strings``, string constants count too, since ``getattr`` can use them as names.
    """
    return dict.fromkeys(
        name
        for one in nested_codes(code)
        for name in (*one.co_names, *(one.co_consts if strings else ()))
        if type(name) is str
    )


def numbers_in(code: CodeType) -> list[Any]:
    """Return the literal numbers, tuples and sets of some code, also in nested functions."""
    return [
        instruction.argval
        for one in nested_codes(code)
        for instruction in instructions_of(one)
        if instruction.opname in ("LOAD_CONST", "LOAD_SMALL_INT", "LOAD_COMMON_CONSTANT")
        if isinstance(instruction.argval, int | float | tuple | frozenset)
    ]


def resolve_import(package: str | None, level: int, module: str, members: Iterable[str] = ()) -> list[str]:
    """Return the absolute name of an import statement's module, followed by those of its possible submodules.

    >>> resolve_import("shop.orders", 2, "stock", ["count"])
    ['shop.stock', 'shop.stock.count']
    """
    try:
        base = importlib.util.resolve_name("." * level + module, package)
    except ImportError:  # reported if the statement runs
        return []
    return [base, *(f"{base}.{member}" for member in members)]


def imports_in(code: CodeType, package: str | None) -> Iterator[str]:
    """Yield the names of the modules that the import statements of some code may load, each after its packages."""
    instructions = instructions_of(code) if dis.opmap["IMPORT_NAME"] in code.co_code[::2] else ()
    for level, members, one in zip(instructions, instructions[1:], instructions[2:], strict=False):
        if one.opname == "IMPORT_NAME":
            for name in resolve_import(package, level.argval, one.argval, members.argval or ()):
                yield from accumulate(name.split("."), "{}.{}".format)


def walk_statements(tree: ast.AST) -> Iterator[ast.AST]:
    """Yield the same nodes as ``ast.walk``, except those inside expressions, which are most of a file."""
    nodes = [tree]
    for node in nodes:
        yield node
        if not isinstance(node, ast.expr):
            nodes.extend(ast.iter_child_nodes(node))


def imports_in_source(
    source: bytes, package: str | None, *, only_in: tuple[type[ast.stmt], ...] = ()
) -> Iterator[str]:
    """Yield the names of the modules that a file may import, also inside functions; none if it cannot be parsed.

    ``only_in`` selects the imports inside some kinds of statements.
    """
    tree = _parse(source)
    if only_in:
        tree = ast.Module([node for node in walk_statements(tree) if isinstance(node, only_in)], [])
    for node in walk_statements(tree):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            yield from resolve_import(
                package, node.level, node.module or "", [alias.name for alias in node.names]
            )


def lazy_imports_of(module: ModuleType, source: bytes) -> list[str]:
    """Return the names of the modules that the unresolved lazy imports of a module may load, with packages."""
    packages = lazy_packages(vars(module))
    if not packages:
        return []
    names = [
        one for one in imports_in_source(source, module.__package__) if one.partition(".")[0] in packages
    ]
    return list(dict.fromkeys(part for name in names for part in accumulate(name.split("."), "{}.{}".format)))


def globals_in_source(source: bytes) -> list[str]:
    """Return the names in the ``global`` statements of a file."""
    return [
        name
        for node in walk_statements(_parse(source))
        if isinstance(node, ast.Global)
        for name in node.names
    ]


class _Read(NamedTuple):
    name: str
    may_run: bool
    """Whether a function of this name may run. One that is only stored, as in a table of routes, does not."""


def names_read_at_import(source: bytes, others: Iterable[bytes]) -> set[str]:
    """Return the names and constants that a file reads outside its functions, and in the functions that it calls there.

    Args:
        source: the file.
        others: further files whose functions it may call.
    """
    tables = [_reads_by_function(one) for one in (source, *others)]
    reads: set[_Read] = set()
    new = tables[0][None]
    while new:
        reads |= new
        called = {read.name for read in new if read.may_run}
        new = {read for table in tables for name in called & table.keys() for read in table[name]} - reads
    return {read.name for read in reads}


@lru_cache(maxsize=256)
def _reads_by_function(source: bytes) -> dict[str | None, set[_Read]]:
    """Return what each function reads. Special methods are listed under their class, and all other code under None."""
    reads: dict[str | None, set[_Read]] = {None: set()}
    pending: list[tuple[ast.AST, str | None]] = [(_parse(source), None)]
    while pending:
        node, function = pending.pop()
        reads[function].update(_reads_of(node))
        for child in ast.iter_child_nodes(node):
            if function is None and isinstance(child, ast.FunctionDef | ast.AsyncFunctionDef):
                is_special = child.name.startswith("__")
                name = node.name if is_special and isinstance(node, ast.ClassDef) else child.name
                reads.setdefault(name, set())
                reads[None].update(_reads_of(child))
                pending += [(statement, name) for statement in child.body]
                pending += [(part, None) for part in (child.args, *child.decorator_list)]
            else:
                pending.append((child, function))
    return reads


def _reads_of(node: ast.AST) -> Iterator[_Read]:
    match node:
        case ast.Name(name, ast.Load()):
            yield _Read(name, may_run=False)
        case ast.Attribute(_, name, ast.Load()):
            yield _Read(name, may_run=True)  # it may be a property
        case ast.Constant(value) if type(value) in (str, int):
            yield _Read(str(value), may_run=False)
        case ast.Call(ast.Name(name)):
            yield _Read(name, may_run=True)
        case ast.FunctionDef() | ast.AsyncFunctionDef() | ast.ClassDef():
            yield from (
                _Read(one.id, may_run=True) for one in node.decorator_list if isinstance(one, ast.Name)
            )


@lru_cache(maxsize=1)  # loading a file asks for its imports twice
def _parse(source: bytes) -> ast.Module:
    try:
        return ast.parse(source)
    except SyntaxError, ValueError:
        return ast.Module([], [])


@cache
def assigns_nonlocals(code: CodeType) -> bool:
    """Return whether a function, or one nested in it, assigns or deletes a variable of an enclosing function."""
    return any(
        instruction.opname in ("STORE_DEREF", "DELETE_DEREF") and instruction.argval in one.co_freevars
        for one in nested_codes(code)
        for instruction in instructions_of(one)
    )


@lru_cache(maxsize=1 << 10)  # each new system inspects the same functions again
def instructions_of(code: CodeType) -> tuple[dis.Instruction, ...]:
    """Return the instructions of some code.

    An instruction that loads or stores two variables is split in two. The load of a cell for a closure is named
    ``LOAD_CLOSURE``, because it does not read the variable.
    """
    found = []
    for one in dis.get_instructions(code):
        operations = re.findall("(?:LOAD|STORE)_FAST", one.opname)
        if len(operations) == 2:
            pairs = zip(operations, one.argval, strict=True)
            found += [one._replace(opname=operation, argval=name) for operation, name in pairs]
        elif one.opname != "EXTENDED_ARG":
            found.append(one)
    cells = (*code.co_cellvars, *code.co_freevars)
    return tuple(
        one._replace(opname="LOAD_CLOSURE")
        if one.opname.startswith("LOAD_FAST") and one.argval in cells
        else one
        for one in found
    )


def cells_of(function: FunctionType) -> dict[str, CellType]:
    """Return the cells of a function's closure by the names of their variables."""
    return dict(zip(function.__code__.co_freevars, function.__closure__ or (), strict=True))


def read_cell(cell: CellType) -> Any:
    """Return the content of a closure's cell; ``UNSET`` if its variable is not bound."""
    try:
        return cell.cell_contents
    except ValueError:
        return UNSET


def closure_of(function: FunctionType) -> dict[str, Any]:
    """Return the bound variables of a function's closure."""
    values = {name: read_cell(cell) for name, cell in cells_of(function).items()}
    return {name: value for name, value in values.items() if value is not UNSET}


@lru_cache(maxsize=1 << 10)
def except_clauses_in(code: CodeType) -> tuple[tuple[int, str], ...]:
    """Return the line of each ``except`` clause in some bytecode, with an expression for its classes.

    That is ``BaseException`` for a bare clause, and for one with anything but dotted names.
    """
    ignored = ("NOT_TAKEN", "NOP", "BUILD_TUPLE")
    instructions = [one for one in instructions_of(code) if one.opname not in ignored]
    found: list[tuple[int, str]] = []
    names: list[str] = []
    next_clauses = set()
    for before, one in pairwise(instructions):
        if before.opname == "CHECK_EXC_MATCH":
            next_clauses.add(one.argval)  # the target of the jump
        is_start = before.opname == "PUSH_EXC_INFO" or one.offset in next_clauses
        if one.opname in ("CHECK_EXC_MATCH", "CHECK_EG_MATCH") or (is_start and one.opname == "POP_TOP"):
            found.append((one.line_number or 0, ", ".join(() if is_start else names) or "BaseException"))
        if one.opname.startswith(("LOAD_GLOBAL", "LOAD_FAST", "LOAD_DEREF")):
            names.append(one.argval)
        elif one.opname == "LOAD_ATTR" and names:
            names[-1] += f".{one.argval}"
        else:
            names = []
    return tuple(found)


def defaults_of(function: FunctionType) -> dict[str, Any]:
    """Return the default values of a function's arguments by name."""
    names = function.__code__.co_varnames[: function.__code__.co_argcount]
    positional = zip(reversed(names), reversed(function.__defaults__ or ()), strict=False)
    return dict(reversed(list(positional))) | (function.__kwdefaults__ or {})


def _attribute(space: dict[str, Any], name: str, is_written: bool = False) -> Reference:
    return Reference(space, name, f"the variable '{name}' of the module {space.get('__name__')}", is_written)


def _used_attributes(module: ModuleType, names: dict[str, None]) -> Iterator[Reference]:
    """Yield the attributes of a locally imported module that a function with these names may use."""
    for reference in all_references(vars(module)):
        if reference.name in names or "getattr" in names:
            yield reference


def _model_modules(names: Iterable[str], is_model_file: IsModelFile) -> Iterator[ModuleType]:
    """Yield those of the modules that belong to the model, and whose packages do."""
    packages = {""}
    for name in dict.fromkeys(names):
        if name.rpartition(".")[0] in packages and (module := _model_module(name, is_model_file)):
            packages.add(name)
            yield module


def _model_module(name: str, is_model_file: IsModelFile) -> ModuleType | None:
    """Return a module if it belongs to the model; its package must already be imported.

    The module is imported early, so that its variables are recorded before a handler changes them. Scripts with side
    effects are not imported, because the import statement may never run.
    """
    if (module := sys.modules.get(name)) is not None:
        return module if is_model_file(name, getattr(module, "__file__", None) or "") else None
    with suppress(Exception):  # reported if the statement runs
        spec = importlib.util.find_spec(name)
        if spec is None:
            return None
        file = spec.origin or next(iter(spec.submodule_search_locations or ()), "")
        if is_model_file(name, file) and (spec.origin is None or not _is_script(file)):
            return importlib.import_module(name)
    return None


def _is_script(file: str) -> bool:
    """Return whether importing a file runs statements that are there for their side effects."""
    return any(
        isinstance(statement, (ast.With, ast.For, ast.While))
        or (isinstance(statement, ast.Expr) and not isinstance(statement.value, ast.Constant))
        for statement in ast.parse(Path(file).read_bytes()).body
    )
