"""The identity of a stored search: its model, bounds, promises and symmetry, and how two identities are compared."""

import math
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from everyway.explorer.check import Check
from everyway.explorer.engines.tables.search import TableSearch
from everyway.explorer.engines.tables.symmetry.symmetry import NotSymmetricError, interchangeable
from everyway.explorer.provenance.provenance import OutdatedError
from everyway.language.shared import Shared
from everyway.language.system import System
from everyway.language.transition_system import model_of
from everyway.support.errors import UsageError


def identity(search: TableSearch) -> dict[str, Any]:
    """Return what must not change when a search is resumed: the model, bounds, properties, depth limit and order."""
    system = search.system
    asked = Check(system, search.properties, limits=search.limits).as_json()
    kind = type(model_of(system))
    bounds = f"; {system.bounds}" if isinstance(system, System) else ""
    return {
        "alike": search.symmetry.description if search.symmetry is not None else "",
        "description": f"{system}{bounds}",
        "class": f"{kind.__module__}.{kind.__qualname__}",
        "model": asked["model"],
        "bounds": asked["bounds"],
        "bound": asked["bound"],
        "properties": [f"{prop.kind.value}: {prop.name}" for prop in search.properties],
        "max_depth": search.limits.max_depth,
        "is_shortest": search.is_shortest,
    }


def require_same_check(
    folder: Path, contents: Mapping[str, Any], search: TableSearch, *, is_upgraded: bool
) -> None:
    """Refuse a checkpoint of another model or other bounds, whatever version wrote it."""
    then, now = {"bound": {}, **contents["system"]}, identity(search)
    if (
        _class_name(then["class"]) != _class_name(now["class"])
        or any(then[name] != now[name] for name in ("bound", "max_depth"))
        or budgets(then) != budgets(now)
        or (not is_upgraded and any(then[name] != now[name] for name in now.keys() - {"class", "alike"}))
    ):
        raise _another_check(folder, contents)


def require_same_search(
    folder: Path, contents: Mapping[str, Any], search: TableSearch, *, is_upgraded: bool
) -> None:
    """Compare what an upgrade may change by itself: defaults, promises, and whether symmetry is used."""
    then, now = contents["system"], identity(search)
    if then["properties"] != now["properties"]:
        raise OutdatedError("another version of everyway wrote it, for other promises")
    if then["is_shortest"] != now["is_shortest"]:
        raise OutdatedError("another version of everyway wrote it, in another search order")
    if difference := changed_setting(then, now):
        raise OutdatedError(f"another version of everyway wrote it, with {difference}")
    if now["alike"] and not then["alike"]:
        raise NotSymmetricError(contents["asymmetry"] or "the stored search did not use symmetry")
    if then["alike"] != now["alike"]:
        if not is_upgraded:
            raise _another_check(folder, contents)
        raise OutdatedError("another version of everyway wrote it, with another symmetry reduction")


def _class_name(path: str) -> str:
    """Return the name of a class without its module. Before 0.19, the library's ``Textbook`` was ``AsNoted``."""
    module, _, name = path.rpartition(".")
    return "Textbook" if name == "AsNoted" and module.startswith("everyway.models.") else name


def _another_check(folder: Path, contents: Mapping[str, Any]) -> UsageError:
    return UsageError(f"{folder} holds a checkpoint of another check: {contents['system']['description']}.")


def sampled_symmetry(revision: int, system: System | Shared) -> bool:
    """Return whether a revision tested a model's symmetry on only some permutations of its nodes."""
    return revision == 1 and math.prod(math.factorial(len(group)) for group in interchangeable(system)) > 24


def budgets(check: Mapping[str, Any]) -> dict[str, Any]:
    """Return the fault budgets of a check in its JSON form, without the kinds of faults that are not allowed."""
    faults = (check["bounds"] or {}).get("faults", {})
    return {kind: budget for kind, budget in faults.items() if budget["count"] or kind == "heals"}


def changed_setting(then: Mapping[str, Any], now: Mapping[str, Any]) -> str:
    """Return a parameter or mode that two checks in their JSON form both have, with its old value if that differs."""

    def settings(check: Mapping[str, Any]) -> dict[str, Any]:
        modes = {name: (check["bounds"] or {}).get(name) for name in ("timeouts", "network", "copies")}
        return {"variant": check["model"]["variant"], **check["model"]["parameters"], **modes}

    new = settings(now)
    return next((f"{name}={old}" for name, old in settings(then).items() if new.get(name, old) != old), "")
