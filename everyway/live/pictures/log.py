"""``RequestLog``: what the steps of a run against real servers read and wrote. It is drawn by ``svg.py``."""

from attrs import frozen


@frozen
class DataAccess:
    """A row, key or path that a step used."""

    server: str
    subject: str
    """E.g. "account (id = 1)"."""
    verb: str
    """The label of its arrow, e.g. "reads"."""
    value: str = ""
    is_read: bool = False


@frozen
class RequestStep:
    """One step, with ``request`` and ``answer`` shortened to what matters."""

    number: int
    actor: str
    """Empty for a step of the clock."""
    request: str
    answer: str
    source: str
    server: str
    full_request: str
    full_answer: str
    stack: tuple[str, ...] = ()
    accesses: tuple[DataAccess, ...] = ()


@frozen
class StepFold:
    """Consecutive steps that are shown as one row."""

    first: int
    last: int
    text: str


@frozen
class RequestLog:
    """The steps of a run against real servers, with the conflict among them."""

    steps: tuple[RequestStep, ...]
    folds: tuple[StepFold, ...] = ()
    conflict: str = ""
    """Its title, e.g. "Lost update on account"; empty if none was found."""
    description: str = ""
    conflicting: tuple[int, ...] = ()
    """The numbers of its steps."""
    culprit: int | None = None
    notes: tuple[str, ...] = ()
    """Further conflicts, and what the check read."""
    stale_read: int | None = None
    experiment: str = ""
    """The replay that has confirmed the conflict as the cause; empty if none has."""

    @property
    def cause(self) -> int | None:
        """The step that is marked as the cause: the stale read, or else the one that does the damage."""
        return (self.stale_read or self.culprit) if self.experiment else None

    def rows(self, *, is_folded: bool = True) -> list[RequestStep | StepFold]:
        """Return the steps, with each fold in the place of its steps."""
        folds = {n: one for one in self.folds if is_folded for n in range(one.first, one.last + 1)}
        return list(dict.fromkeys(folds.get(step.number, step) for step in self.steps))
