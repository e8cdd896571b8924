"""Reads the codes of all findings from the source."""

import ast
from functools import cache
from importlib import import_module
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
CORE = ("language", "invariants", "explorer", "counterexamples", "everyway/api", "explorer/automatic")
EVERYWHERE = ("everyway", "language", "invariants", "explorer", "counterexamples", "models", "proofs")


@cache
def finding_codes(folders=CORE):
    """Return for each code whether it is that of an assumption.

    A code is a literal, a module's constant, or a choice of those. It is passed to ``Finding``, or to a function that
    passes its parameter on. Any other expression raises ``NameError``.
    """
    sources = {path: path.read_text(encoding="utf-8") for folder in folders for path in _files_in(folder)}
    codes = {}
    for path, source in sources.items():
        if "Finding(" not in source:
            continue
        for call in _calls_of("Finding", source):
            code = _argument(call, 0, "code")
            if code is None:  # a stored finding is read
                continue
            is_assumption = any(keyword.arg == "is_assumption" for keyword in call.keywords)
            codes |= dict.fromkeys(_values(code, path, sources), is_assumption)
    return codes


def _files_in(folder):
    return sorted((ROOT / folder).rglob("*.py"))


@cache
def _parse(source):
    return ast.parse(source)


def _calls_of(name, source, *, is_method=False):
    if f"{name}(" not in source:
        return []
    calls = (node for node in ast.walk(_parse(source)) if isinstance(node, ast.Call))
    return [call for call in calls if getattr(call.func, "attr" if is_method else "id", None) == name]


def _argument(call, position, name):
    if position < len(call.args):
        return call.args[position]
    return next((keyword.value for keyword in call.keywords if keyword.arg == name), None)


def _is_parameter(expression, function):
    is_inside = function.lineno <= expression.lineno <= function.end_lineno
    return is_inside and ast.unparse(expression) in [parameter.arg for parameter in function.args.args]


def _arguments_for(parameter, function, home, sources):
    """Yield the file and the expression of each value of a parameter, in all calls of a function.

    A private function is called in its own file, and a method in its own package.
    """
    names = [one.arg for one in function.args.args if one.arg != "self"]
    is_method = len(names) < len(function.args.args)
    defaults = dict(zip(reversed(names), reversed(function.args.defaults), strict=False))
    package = ROOT / home.relative_to(ROOT).parts[0]
    callers = [path for path in sources if path.is_relative_to(package) or not is_method]
    for path in [home] if function.name.startswith("_") else callers:
        for call in _calls_of(function.name, sources[path], is_method=is_method):
            given = _argument(call, names.index(parameter), parameter)
            yield (home, defaults[parameter]) if given is None else (path, given)


def _values(expression, path, sources):
    """Return the values that an expression in a file may have."""
    if isinstance(expression, ast.Constant):
        return [expression.value]
    if isinstance(expression, ast.IfExp):
        return [*_values(expression.body, path, sources), *_values(expression.orelse, path, sources)]
    for function in ast.walk(_parse(sources[path])):
        if isinstance(function, ast.FunctionDef) and _is_parameter(expression, function):
            arguments = _arguments_for(expression.id, function, path, sources)
            return [value for file, given in arguments for value in _values(given, file, sources)]
    name = ".".join(path.relative_to(ROOT).with_suffix("").parts).removeprefix("everyway.")
    return [eval(ast.unparse(expression), vars(import_module(f"everyway.{name}")))]
