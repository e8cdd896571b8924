"""Finds PostgreSQL's programs, and the user that runs them."""

from __future__ import annotations

import os
import shutil
from pathlib import Path
from typing import Any

from everyway.support.errors import UsageError


def find_programs(alternative: str = "") -> Path:
    """Return the folder of PostgreSQL's programs.

    Raises ``UsageError`` if it is not installed; ``alternative`` is a further sentence for that message.
    """
    # Debian and Red Hat have a folder for each version, and none of them on PATH.
    folders = [*Path("/usr/lib/postgresql").glob("*/bin"), *Path("/usr").glob("pgsql-*/bin")]
    newest_first = sorted(folders, key=lambda one: (len(one.parent.name), one.parent.name), reverse=True)
    candidates = ["initdb", *(str(folder / "initdb") for folder in newest_first)]
    initdb = next(filter(None, map(shutil.which, candidates)), None)
    if initdb is None:
        raise UsageError(
            "PostgreSQL is not installed: initdb is not on PATH. Install it with 'apt install postgresql', "
            f"'brew install postgresql' or 'micromamba install -c conda-forge postgresql'. {alternative}".strip()
        )
    return Path(initdb).resolve().parent


def server_identity() -> dict[str, Any]:
    """Return the arguments of ``subprocess.Popen`` that avoid root, as which PostgreSQL refuses to run."""
    if os.geteuid() != 0:
        return {}
    import pwd  # Windows has none

    nobody = pwd.getpwnam("nobody")
    return {"user": nobody.pw_uid, "group": nobody.pw_gid, "extra_groups": []}
