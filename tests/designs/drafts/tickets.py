"""A ticket lock on shared variables. Wrong: a thread that gives up does not pass on its turn."""

from everyway import Shared, action, each, recoverable


@recoverable
def the_lock_can_be_taken(now):
    return now.holder is not None


class Right(Shared):
    fixed = True

    def variables(self):
        return {"drawn": 0, "served": 0, "holder": None, "ticket": each("ab", None)}

    @action(thread=["a", "b"])
    def draw(self, now, thread):
        if now.ticket[thread] is None:
            now.ticket[thread] = now.drawn
            now.drawn += 1

    @action(thread=["a", "b"])
    def enter(self, now, thread):
        if now.ticket[thread] == now.served and now.holder is None:
            now.holder = thread

    @action(thread=["a", "b"])
    def leave(self, now, thread):
        if now.holder == thread:
            now.holder, now.ticket[thread] = None, None
            now.served += 1

    @action(thread=["a", "b"])
    def give_up(self, now, thread):
        is_next = now.ticket[thread] == now.served
        if now.ticket[thread] is not None and now.holder != thread and (is_next or not self.fixed):
            now.ticket[thread] = None
            now.served += is_next

    def promises(self):
        return [the_lock_can_be_taken]


class Wrong(Right):
    fixed = False


# Verdicts.
FAULTS = {}
BOUND = {"drawn": 4}
STALLS = "the lock can be taken"
