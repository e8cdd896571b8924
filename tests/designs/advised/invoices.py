"""Two clerks number invoices without end. Wrong: a clerk uses a number that another has taken since it was read."""

from everyway import Shared, action, always, each

CLERKS = ("ann", "bob")


class Right(Shared):
    compares = True

    def variables(self):
        return {"issued": 0, "is_current": each(CLERKS, None), "has_repeat": False}

    @action(clerk=CLERKS)
    def read(self, now, clerk):
        if now.is_current[clerk] is None:
            now.is_current[clerk] = True

    @action(clerk=CLERKS)
    def issue(self, now, clerk):
        is_current = now.is_current[clerk]
        if is_current:
            now.issued += 1
            for other in CLERKS:
                if now.is_current[other]:
                    now.is_current[other] = False
        elif is_current is False and not self.compares:
            now.has_repeat = True
        now.is_current[clerk] = None


class Wrong(Right):
    compares = False


promises = [always(lambda state: not state.has_repeat, name="numbers are unique")]
