"""The result of one search of a check, with its audit."""

from collections.abc import Iterable

from attrs import evolve, frozen

from everyway.explorer.engine import Explored
from everyway.explorer.growth.parts import Growth
from everyway.explorer.safeguards.audit import Audit
from everyway.explorer.verdict import Verdict
from everyway.language.finding import Finding


@frozen
class Decision[Search: Explored]:
    """A finished search and its audit."""

    search: Search
    audit: Audit
    operations: int
    """The operations of the search, without those that answered the audit."""
    has_user_code: bool = False
    """Whether the purity test has found code of the user's."""
    is_fully_audited: bool = False
    growth: Growth | None = None
    """If it was asked for and a limit stopped the search: the part of the state that kept growing."""
    applied_rules: frozenset[Finding] = frozenset()
    """The rules that have left out real behaviour in this search."""
    work_beyond: float = 0.0
    """The work of following runs beyond the boundary."""

    @property
    def verdicts(self) -> tuple[Verdict, ...]:
        """The verdict on each property, as revised by the audit."""
        return self.audit.verdicts

    def with_verdicts(self, verdicts: Iterable[Verdict]) -> Decision[Search]:
        """Return a copy with other verdicts."""
        return evolve(self, audit=evolve(self.audit, verdicts=tuple(verdicts)))

    def with_more_work(self, work: float) -> Decision[Search]:
        """Return a copy with more ``work_beyond``."""
        return evolve(self, work_beyond=self.work_beyond + work)
