"""Clock skew between the readers of a deadline.

One deadline passes for all nodes at once. A range or a drift moves that instant, but makes no node see it earlier than
another. So if several nodes read such a deadline, the search lacks the runs in which their clocks disagree.
"""

from collections.abc import Iterator

from everyway.inspection.places import member_place
from everyway.language.finding import Basis, Finding, assumption
from everyway.language.system import System
from everyway.support.naming import enumerated

from .timing import Bounds

SKEW_NOT_CHECKED = "skew-not-checked"


def skew_findings(system: System, bounds: Bounds) -> Iterator[Finding]:
    """Yield the findings about the deadlines that a system's handlers and promises have read so far."""
    if system.behaviour.deadline_readers is None:
        return
    for read, readers in system.behaviour.deadline_readers.by_deadline():
        if not bounds.is_inexact(read.maker, read.name):
            if any(reader != read.maker for reader in readers):
                yield assumption("one-clock")
        elif len(readers) > 1:
            place = member_place(system.start[read.maker], read.name)
            calls = enumerated([f'self.{read.name}("{reader}")' for reader in readers])
            yield Finding(
                SKEW_NOT_CHECKED,
                f"{enumerated(readers)} read one deadline {read.name}{f' ({place})' if place else ''}, so no skew "
                f"between their clocks was checked. Give each its own: {calls}",
                rests_on=Basis.SAMPLE,
            )
