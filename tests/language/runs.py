"""Helpers for stepping through a system: list the enabled actions, and take one by its description."""

from everyway import System, World


def start(system: System) -> World:
    """Return the single initial world."""
    (world,) = system.initial()
    return world


def offered(system: System, world: World) -> list[str]:
    """Return the descriptions of all enabled actions, in order."""
    return [str(action) for action, _ in system.steps(world)]


def after(system: System, *action_counts: str, world: World | None = None) -> World:
    """Return the world after taking the steps with these descriptions in order."""
    world = world or start(system)
    for deed in action_counts:
        found = {str(action): then for action, then in system.steps(world)}
        assert deed in found, f"'{deed}' is not offered, but {list(found)}"
        world = found[deed]
    return world
