"""A model may use the names of the package as attributes, which are imported at their first use."""

import subprocess
import sys

import pytest

PROGRAM = """
import everyway as ew

class Idle(ew.Node):
    @ew.choice
    def rest(self):
        return self.become() if ew.Map() is not None else None

class Resting(ew.Protocol):
    def nodes(self):
        return {"idle": Idle()}

    def promises(self):
        return [ew.always(lambda world: isinstance(world, ew.World) and world.is_up("idle"), name="is up")]

print(ew.check(Resting(), crashes=0)["is up"].outcome.value)
"""


@pytest.mark.slow
def test_the_first_use_of_a_name_is_no_change_of_a_variable(tmp_path):
    (tmp_path / "resting.py").write_text(PROGRAM)
    done = subprocess.run(
        [sys.executable, "resting.py"], cwd=tmp_path, capture_output=True, text=True, check=False
    )
    assert done.stdout == "holds\n", done.stderr
