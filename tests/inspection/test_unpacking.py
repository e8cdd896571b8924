"""A comprehension that unpacks its item gives the same results as the nested loops that it stands for."""

import ast
import runpy

import pytest

from everyway import Outcome, check
from everyway.inspection.source import SourceFile

MODEL = """
from enum import Enum

from attrs import frozen

from everyway import Node, Protocol, always, choice, durable


class Role(Enum):
    FOLLOWER = "follower"
    LEADER = "leader"


@frozen
class Server(Node):
    role: Role = durable(Role.FOLLOWER)
    votes: tuple[bool, ...] = durable(())

    @choice
    def stand(self):
        if self.role is Role.FOLLOWER:
            return self.become(role=Role.LEADER, votes=(False, True, True))


@frozen
class Election(Protocol):
    def nodes(self):
        return {{"A": Server(), "B": Server()}}

    def promises(self):
        return [always(one_leader)]


def one_leader(world):
    servers = [world["A"], world["B"]]
    return not any({votes}) or sum(one.role == {leader} for one in servers) <= {most}
"""


@pytest.mark.parametrize(
    "votes",
    [
        "vote for one in servers for vote in one.votes",
        "*one.votes for one in servers",
        "[*one.votes for one in servers]",
        "{**dict(enumerate(one.votes)) for one in servers}.values()",
    ],
)
@pytest.mark.parametrize(
    ("leader", "most", "expected"),
    [
        ("Role.LEADER", 2, Outcome.HOLDS),
        ("Role.LEADER", 1, Outcome.VIOLATED),
        ("'leader'", 1, Outcome.UNKNOWN),
    ],
)
def test_the_outcome_does_not_depend_on_the_syntax(tmp_path, votes, leader, most, expected):
    file = tmp_path / "election.py"
    file.write_text(MODEL.format(votes=votes, leader=leader, most=most))
    report = check(runpy.run_path(str(file))["Election"](), crashes=0)
    assert report.outcome is expected
    assert "source-not-found" not in [finding.code for finding in report.findings]


@pytest.mark.parametrize(
    "text",
    [
        "[*row for row in rows]",
        "{*row for row in rows if len(row) > 1}",
        "list(*row for row in rows)",
        "[*[*part for part in [row, row]] for row in rows]",
        "[*item for item in rows]",
        "[*[item, item_] for item in rows for item_ in rows]",
        "{**table for table in tables}",
        "{**key for key in tables for value in rows}",
    ],
)
def test_the_tree_has_loops_with_the_same_value(text):
    names = {"rows": [(1, 2), (), (3,)], "tables": [{"a": 1, "b": 2}, {"a": 3}]}
    [statement] = SourceFile("example.py", text).tree.body
    for node in ast.walk(statement):
        assert not isinstance(node, ast.Starred)
        assert not isinstance(node, ast.DictComp) or node.value
    assert eval(compile(ast.Expression(statement.value), "example.py", "eval"), names) == eval(text, names)
