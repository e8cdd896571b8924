"""Rewrites the source of a design in ways that must not hide its bug. Each returns None if it does not apply."""

import ast
import re

from attrs import evolve

BYSTANDERS = """

class Nudge(everyway.Message): ...


class Nudged(everyway.Message): ...


@attrs.frozen
class Outsider(everyway.Node):
    can_fail = False
    visits: int = everyway.durable(0)

    @everyway.choice
    def visit(self):
        if self.visits == 0:
            return self.become(visits=1).send("porter", Nudge())

    @everyway.on(Nudged)
    def leave(self):
        return self.become(visits=2)


class Porter(everyway.Node):
    can_fail = False

    @everyway.on(Nudge)
    def answer(self, _, sender):
        return self.send(sender, Nudged())


class Crowded({version}):
    def nodes(self):
        return super().nodes() | {{"visitor 1": Outsider(), "visitor 2": Outsider(), "porter": Porter()}}


{version} = Crowded
"""
TELLING_NAMES = [
    "state",
    "role",
    "calls",
    "name",
    "kind",
    "value",
    "count",
    "index",
    "items",
    "keys",
    "result",
]
"""Names that everyway or a Python container uses too."""


def add_nodes(design, version):
    if not design.node_names:
        return None
    return evolve(
        design,
        model_source=f"import attrs, everyway\n{design.model_source}{BYSTANDERS.format(version=version)}",
    )


def rename_fields(design, _):
    """Give the fields of the design's classes, and the attributes of its fakes, other names everywhere."""
    if "everyway.invariants" in design.model_source + design.promise_source:
        return None  # a module of promises prescribes the names
    model, promises = ast.parse(design.model_source), ast.parse(design.promise_source)
    used = set(re.findall(r"\w+", design.model_source + design.promise_source))
    reserved = (
        set()
        if "everyway.code" in design.model_source
        else {"role", "calls", "count", "index", "items", "keys"}
    )
    free = iter(name for name in TELLING_NAMES if name not in used | reserved)
    names = {
        name: next(free, f"other_{name}") for name in _field_names(model) if name not in _other_names(model)
    }
    for tree in (model, promises):
        for node in ast.walk(tree):
            _rename(node, names)
    return evolve(design, model_source=_source(model), promise_source=_source(promises)) if names else None


def _field_names(tree):
    classes = [node for node in ast.walk(tree) if isinstance(node, ast.ClassDef)]
    declared = [one.target.id for kind in classes for one in kind.body if isinstance(one, ast.AnnAssign)]
    assigned = [
        node.attr
        for node in ast.walk(tree)
        if isinstance(node, ast.Attribute)
        and isinstance(node.ctx, ast.Store)
        and ast.unparse(node.value) == "self"
    ]
    return dict.fromkeys([*declared, *assigned])


def _other_names(tree):
    """Return the names that also mean something else than a field."""
    defined = {node.name for node in ast.walk(tree) if isinstance(node, ast.FunctionDef)}
    called = {
        node.func.attr
        for node in ast.walk(tree)
        if isinstance(node, ast.Call) and isinstance(node.func, ast.Attribute)
    }
    texts = {node.value for node in ast.walk(tree) if isinstance(node, ast.Constant)}
    return defined | called | texts | {"workers", "id", "sender", "to", "message"}


def _rename(node, names):
    match node:
        case ast.Attribute():
            node.attr = names.get(node.attr, node.attr)
        case ast.Name():
            node.id = names.get(node.id, node.id)
        case ast.keyword() | ast.arg():
            node.arg = names.get(node.arg, node.arg)
        case ast.MatchClass():
            node.kwd_attrs = [names.get(name, name) for name in node.kwd_attrs]
        case ast.MatchAs():
            node.name = names.get(node.name, node.name)


def store_enums(design, _, base="Enum"):
    """Store members of an enum in place of the strings that the promises compare, and leave the promises alone."""
    comparisons = [
        node for node in ast.walk(ast.parse(design.promise_source)) if isinstance(node, ast.Compare)
    ]
    constants = [node for one in comparisons for side in one.comparators for node in _literals(side)]
    words = sorted({node.value for node in constants if isinstance(node.value, str)} - set(design.node_names))
    words = [word for word in words if word.isidentifier() and f'"{word}"' in design.model_source]
    if not words:
        return None
    source = re.sub(f'"({"|".join(words)})"', lambda found: f"Word.{found[1].upper()}", design.model_source)
    members = {word.upper(): f"is {word}" for word in words}
    return evolve(design, model_source=f"import enum\nWord = enum.{base}('Word', {members})\n{source}")


def store_string_enums(design, version):
    return store_enums(design, version, "StrEnum")


def _literals(node):
    parts = node.elts if isinstance(node, ast.Tuple | ast.List | ast.Set) else [node]
    return [part for part in parts if isinstance(part, ast.Constant)]


def make_items_equal(design, _):
    """Replace each ``range`` whose loop does not use its variable by a tuple of equal items."""
    source = re.sub(r"\bfor (_\w*) in (range\([^()]*\))", r"for \1 in (None,) * len(\2)", design.model_source)
    return evolve(design, model_source=source) if source != design.model_source else None


def _source(tree):
    return ast.unparse(tree) + "\n"


REWRITES = [add_nodes, rename_fields, store_enums, store_string_enums, make_items_equal]
