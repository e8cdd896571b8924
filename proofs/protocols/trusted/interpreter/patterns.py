"""The patterns of ``match`` statements."""

import ast

from everyway.proofs.protocols.trusted.values import Record, Unknown, Value, as_tuple, is_atom

from .expressions import Expressions
from .frames import Frame
from .objects import Objects


class Patterns:
    """Matches patterns."""

    def __init__(self, objects: Objects, expressions: Expressions) -> None:
        self.paths, self._objects, self._expressions = objects.paths, objects, expressions

    def matches(self, pattern: ast.pattern, value: Value, frame: Frame) -> bool:
        """Return whether a value matches, on one path each, and put the captured names into the frame."""
        match pattern:
            case ast.MatchValue(constant):
                expected = self._expressions.value(constant, frame)
                return self.paths.holds(self._objects.comparisons.equal(value, expected))
            case ast.MatchSingleton(singleton):
                return self.paths.holds(self._objects.operators.compare(ast.Is, value, singleton))
            case ast.MatchOr(options):
                return any(self.matches(option, value, frame) for option in options)
            case ast.MatchAs(inner, name):
                is_matched = inner is None or self.matches(inner, value, frame)
                if is_matched and name:
                    frame.names[name] = value
                return is_matched
            case ast.MatchClass():
                answer = self._matches_class(pattern, value, frame)
            case ast.MatchSequence():
                answer = self._matches_sequence(pattern, value, frame)
            case _:
                answer = None
        if answer is None:
            self.paths.refuse(f"the pattern `{ast.unparse(pattern)[:50]}`")
        return answer

    def _matches_class(self, pattern: ast.MatchClass, value: Value, frame: Frame) -> bool | None:
        """Return None unless all parts of the pattern are about fields."""
        cls = self._expressions.value(pattern.cls, frame)
        if not self._objects.comparisons.truth(self._objects.operators.is_instance(value, cls)):
            return False
        names = [*getattr(cls, "__match_args__", ())[: len(pattern.patterns)], *pattern.kwd_attrs]
        fields = value.fields if isinstance(value, Record) else {}
        if len(set(names)) < len(names):  # that is a TypeError
            return None
        if not isinstance(value, Unknown) and any(name not in fields for name in names):
            return None
        parts = zip([*pattern.patterns, *pattern.kwd_patterns], names, strict=True)
        return all(self.matches(part, self._objects.attribute(value, name), frame) for part, name in parts)

    def _matches_sequence(self, pattern: ast.MatchSequence, value: Value, frame: Frame) -> bool | None:
        """Return None if the pattern has a star, or if the length of the value is not known."""
        if any(isinstance(part, ast.MatchStar) for part in pattern.patterns):
            return None
        items = as_tuple(value)
        if type(items) is not tuple:
            return False if is_atom(value) else None
        if len(items) != len(pattern.patterns):
            return False
        return all(
            self.matches(part, item, frame) for part, item in zip(pattern.patterns, items, strict=True)
        )
