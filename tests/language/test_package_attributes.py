"""A model may use the names of the package as attributes, which are imported at their first use."""

import everyway as ew


class Idle(ew.Node):
    @ew.choice
    def rest(self):
        return self.become()


class Resting(ew.Protocol):
    def nodes(self):
        return {"idle": Idle()}

    def promises(self):
        return [ew.always(lambda world: world.is_up("idle"), name="is up")]


def test_the_first_use_of_a_name_is_no_change_of_a_variable(monkeypatch):
    check = ew.check
    monkeypatch.delattr(ew, "always")
    assert check(Resting(), crashes=0)["is up"].outcome is ew.Outcome.HOLDS
