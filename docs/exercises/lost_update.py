"""Lost update: read, add one, write.

Two workers count visits. Each reads the number from the database, and writes the next one
later. In between the other one may have written.

Your turn: write only if the number has not changed, and read again otherwise.
"""

from everyway import Shared, action, always, each, eventually

WORKERS = ("ann", "bob")


@always
def no_visit_is_lost(now):
    """The counter includes every visit that was written."""
    return now.visits == sum(now.counted.values())


@eventually
def every_visit_is_counted(now):
    """Both workers eventually count their visit."""
    return all(now.counted.values())


class LostUpdate(Shared):
    def variables(self):
        return {"visits": 0, "read": each(WORKERS, None), "counted": each(WORKERS, False)}

    @action(worker=WORKERS)
    def read(self, now, worker):
        if now.read[worker] is None and not now.counted[worker]:
            now.read[worker] = now.visits

    @action(worker=WORKERS)
    def write(self, now, worker):
        if now.read[worker] is not None:
            now.visits = now.read[worker] + 1  # your turn
            now.counted[worker] = True

    def promises(self):
        return [no_visit_is_lost, every_visit_is_counted]


# For the judge.
FAULTS = {}
HINTS = {
    "no visit is lost": (
        "An action is one atomic step: it may compare now.visits with what the worker read before. In SQL "
        "that is UPDATE ... SET visits = 1 WHERE visits = 0."
    ),
    "every visit is counted": (
        "A worker that may not write has to read again. What enables the read action?"
    ),
}
LESSON = "This is optimistic locking, or compare-and-set: the second writer detects the conflict and retries."
