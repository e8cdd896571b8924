"""The JSON report of the timings under which a promise holds. ``docs/reference/json.md`` describes the schema."""

from typing import Any

from everyway.language.boundary import bound_of
from everyway.proofs.timing.boundary import Sides
from everyway.proofs.timing.condition import format_cell
from everyway.proofs.timing.region import Region

SCHEMA = "everyway-timing/1"


def timing_as_json(found: Region, sides: list[Sides], name: str, subject: str, bounds: str) -> dict[str, Any]:
    """Return the region of timings of the promise ``name``, and its border, as JSON values."""
    return {
        "schema": SCHEMA,
        "subject": subject,
        "bounds": bounds,
        "bound": dict(bound_of(found.system).limits),
        "property": name,
        "unknown_times": [
            *(["dmin", "dmax"] if found.parameters.has_delay else []),
            *found.parameters.waits,
            *found.parameters.lengths,
        ],
        "given": str(found.parameters.given),
        "assumptions": list(found.assumptions),
        "notices": list(found.notices),
        "is_complete": found.is_complete,
        "stopped": found.stopped or None,
        "holds": [format_cell(found, cell) for cell in found.kept],
        "violated": [format_cell(found, cell) for cell in found.broken],
        "border": [
            {
                "violated_at": str(one.broken_at),
                "holds_at": str(one.kept_at),
                "is_confirmed": one.is_confirmed,
            }
            for one in sides
        ],
        "decisions": found.decisions,
        "zones": found.zones,
        "seconds": round(found.seconds, 3),
    }
