"""The parts of ``match`` statements: what each pattern is matched with, and the fields that a class lacks."""

import ast
import dataclasses
from collections.abc import Container, Iterator, Mapping
from typing import Any

import attrs

from everyway.inspection.attributes import is_frozen
from everyway.inspection.classes import with_subclasses
from everyway.language.declaration import Watchable
from everyway.support.errors import did_you_mean

from .expressions import item_of, resolve


def parts_of_match(statement: ast.Match, names: Mapping[str, Any]) -> Iterator[tuple[ast.pattern, ast.expr]]:
    """Yield each pattern of a statement, also a nested one, with an expression for the value that it tests."""
    waiting = [(case.pattern, statement.subject) for case in statement.cases]
    for pattern, subject in waiting:
        yield pattern, subject
        match pattern:
            case ast.MatchAs(ast.pattern() as inner):
                waiting.append((inner, subject))
            case ast.MatchOr(alternatives):
                waiting += [(inner, subject) for inner in alternatives]
            case ast.MatchClass(cls, positional, keywords, patterns):
                fields = _positional_fields(resolve(cls, names))
                pairs = [*zip(fields, positional, strict=False), *zip(keywords, patterns, strict=True)]
                waiting += [(inner, ast.Attribute(subject, name)) for name, inner in pairs]
                waiting += [(inner, item_of(subject)) for inner in positional[len(fields) :]]
            case ast.MatchSequence(patterns) if isinstance(subject, ast.Tuple):
                if not {ast.MatchStar, ast.Starred} & set(map(type, [*patterns, *subject.elts])):
                    waiting += zip(patterns, subject.elts, strict=False)
            case ast.MatchSequence(patterns) | ast.MatchMapping(_, patterns):
                waiting += [(inner, item_of(subject)) for inner in patterns]


def _positional_fields(cls: Any) -> tuple[str, ...]:
    if isinstance(cls, type):
        attrs.has(cls)  # a message gets its fields at its first use
    return getattr(cls, "__match_args__", ())


def missing_field(pattern: ast.MatchClass, cls: type, assigned: Container[str]) -> str:
    """Return which field of a class pattern no instance has, so that Python skips the case; empty if there is none.

    Args:
        pattern: the pattern.
        cls: its class.
        assigned: the attributes that some code assigns, which an instance that is not frozen may have.
    """
    if not (attrs.has(cls) or dataclasses.is_dataclass(cls) or issubclass(cls, tuple)):
        return ""  # it does not declare its attributes
    known: set[str] = set()
    for one in with_subclasses(cls):
        if getattr(one, "__getattr__", None) not in (None, vars(Watchable)["__getattr__"]):
            return ""
        known.update(dir(one), attrs.fields_dict(one) if attrs.has(one) else ())
        known.update(getattr(one, "__dataclass_fields__", ()))
    for name in pattern.kwd_attrs:
        if name not in known and (is_frozen(cls) or name not in assigned):
            public = [one for one in known if not one.startswith("_")]
            return f"never matches: {cls.__name__} has no attribute '{name}'.{did_you_mean(name, public)}"
    return ""
