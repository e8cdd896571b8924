"""Rewrites unpacking in comprehensions (PEP 798) as a further loop, so that no analysis needs a case for it."""

import ast


def expand_unpacking(tree: ast.AST) -> None:
    """Give each comprehension in a tree a single item, or a single key and value.

    >>> tree = ast.parse("[*row for row in rows]")
    >>> expand_unpacking(tree)
    >>> ast.unparse(tree)
    '[item for row in rows for item in row]'
    """
    for node in ast.walk(tree):
        match node:
            case ast.ListComp() | ast.SetComp() | ast.GeneratorExp() if isinstance(node.elt, ast.Starred):
                [node.elt] = _add_loop(node, node.elt.value, ["item"])
            case ast.DictComp(mapping, None):
                copy = ast.Dict([None], [mapping])
                items = ast.Call(ast.Attribute(copy, "items"))
                for part in (copy, items.func, items):
                    ast.copy_location(part, mapping)
                node.key, node.value = _add_loop(node, items, ["key", "value"])


def _add_loop(
    node: ast.ListComp | ast.SetComp | ast.GeneratorExp | ast.DictComp, items: ast.expr, stems: list[str]
) -> list[ast.expr]:
    """Add an innermost loop over ``items`` with a new variable for each stem, and return reads of these variables."""
    taken = {part.id for part in ast.walk(node) if isinstance(part, ast.Name)}
    names = []
    for name in stems:
        while name in taken:
            name += "_"
        names.append(name)
    reads: list[ast.expr] = [ast.Name(name) for name in names]
    writes: list[ast.expr] = [ast.Name(name, ast.Store()) for name in names]
    target = writes[0] if len(writes) == 1 else ast.Tuple(writes, ast.Store())
    # The new nodes have no width, so no instruction of the original code is attributed to them.
    for part in (*reads, *writes, target):
        part.lineno = part.end_lineno = items.lineno
        part.col_offset = part.end_col_offset = items.col_offset
    node.generators.append(ast.comprehension(target, items, [], 0))
    return reads
