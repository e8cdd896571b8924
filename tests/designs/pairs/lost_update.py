"""Two threads increment a counter. Without compare-and-set, one increment is lost."""

from everyway import (
    Shared,
    action,
    always,
    each,
)

THREADS = ("left", "right")


class Right(Shared):
    compares = True

    def variables(self):
        return {"counter": 0, "seen": each(THREADS, None), "done": each(THREADS, False)}

    @action(thread=THREADS)
    def read(self, now, thread):
        if now.seen[thread] is None and not now.done[thread]:
            now.seen[thread] = now.counter

    @action(thread=THREADS)
    def write(self, now, thread):
        if now.seen[thread] is not None:
            if now.counter == now.seen[thread] or not self.compares:
                now.counter = now.seen[thread] + 1
                now.done[thread] = True
            now.seen[thread] = None


class Wrong(Right):
    compares = False


# Promises.


@always
def every_increment_counts(state):
    return state.counter == sum(state.done.values())


promises = [every_increment_counts]

# Verdicts.

FAULTS = {}
BREAKS = {"Wrong": "every increment counts"}
