"""Changes the plan of the automatic search for one test."""

import sys

from everyway.explorer.automatic.frontier import agenda, dispatcher
from everyway.explorer.automatic.frontier.planning import plan


def set_limits(monkeypatch, **values):
    """Replace some constants in each module of the plan that uses them."""
    modules = [
        agenda,
        dispatcher,
        *(module for name, module in list(sys.modules.items()) if name.startswith(plan.__package__)),
    ]
    for name, value in values.items():
        users = [module for module in modules if name in vars(module)]
        assert users, name
        for module in users:
            monkeypatch.setattr(module, name, value)


def keep_stages(monkeypatch, *names):
    kept = [stage for stage in plan.STAGES if stage.name in names]
    assert len(kept) == len(names), names
    monkeypatch.setattr(plan, "STAGES", kept)


def replace_stage(monkeypatch, name, batches=lambda _: iter(())):
    """Replace the function of a stage, by default with one that asks for nothing."""
    assert name in [stage.name for stage in plan.STAGES]
    stages = [stage._replace(batches=batches) if stage.name == name else stage for stage in plan.STAGES]
    monkeypatch.setattr(plan, "STAGES", stages)
