"""Runs the plan of the automatic search alone, and changes it for one test."""

import math
import sys

from everyway.explorer.automatic.frontier import agenda, dispatcher
from everyway.explorer.automatic.frontier.checks.tasks import CheckTemplate, clear_cache
from everyway.explorer.automatic.frontier.climb import Climb
from everyway.explorer.automatic.frontier.planning import plan
from everyway.explorer.automatic.frontier.results.merging import frontier_of
from everyway.explorer.automatic.frontier.results.progress import Progress
from everyway.explorer.resolvers.promises import requests_in


def bare_climb(
    model, properties=None, *, max_work=math.inf, quick=False, stop_at_bug=False, on_progress=None, **options
):
    """Return the frontier of one ``Climb`` in this process. The arguments are those of ``climb``.

    ``climb`` adds the further searches of ``further.py``, such as those with a cut or with fair repairs.
    """
    search = Climb(
        model,
        CheckTemplate(None if properties is None else tuple(requests_in(properties)), tuple(options.items())),
        work=max_work,
        is_quick=quick,
        stop_at_bug=stop_at_bug,
        on_progress=on_progress and (lambda running: on_progress(Progress(running))),
    )
    search.evidence.bounding.is_enabled = True
    try:
        search.run()
    finally:
        clear_cache()
    return frontier_of(search)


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


def omit_stages(monkeypatch, *names):
    """Leave out some stages that would take most of a test's time, and are not its subject."""
    assert set(names) <= {stage.name for stage in plan.STAGES}, names
    monkeypatch.setattr(plan, "STAGES", [stage for stage in plan.STAGES if stage.name not in names])


def replace_stage(monkeypatch, name, batches=lambda _: iter(())):
    """Replace the function of a stage, by default with one that asks for nothing."""
    assert name in [stage.name for stage in plan.STAGES]
    stages = [stage._replace(batches=batches) if stage.name == name else stage for stage in plan.STAGES]
    monkeypatch.setattr(plan, "STAGES", stages)
