"""Every cell of the notebook runs, and its result can be displayed."""

import ast
import json
from pathlib import Path

import pytest

from everyway import Report, Simulation, Verdict
from everyway.counterexamples.trace import Trace

NOTEBOOK = Path(__file__).with_name("blocking.ipynb")


@pytest.mark.slow
def test_the_notebook_runs_from_top_to_bottom() -> None:
    cells = json.loads(NOTEBOOK.read_text(encoding="utf-8"))["cells"]
    names: dict[str, object] = {}
    shown = []
    for cell in cells:
        if cell["cell_type"] != "code":
            continue
        *statements, last = ast.parse("".join(cell["source"])).body
        exec(compile(ast.Module(statements, []), str(NOTEBOOK), "exec"), names)
        assert isinstance(last, ast.Expr)
        shown.append(eval(compile(ast.Expression(last.value), str(NOTEBOOK), "eval"), names))
    report, verdict, trace, needs, simulation = shown
    for value, kind in [(report, Report), (verdict, Verdict), (trace, Trace), (simulation, Simulation)]:
        assert isinstance(value, kind)
        assert "P1" in value._repr_html_() or "P2" in value._repr_html_()
    assert [str(need) for need in needs] == ["a crash: without one the promise holds in all 39 states"]
