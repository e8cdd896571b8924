"""Lock order: every transfer holds one lock and waits for the next.

Three transfers run at the same time: from ann to bob, from bob to cid, and from cid to ann.
Each locks both accounts, one after the other, moves the money, and unlocks them.

Your turn: in which order must a transfer lock its accounts, so that all of them finish?
"""

from everyway import Shared, action, always, each

TRANSFERS = {"rent": ("ann", "bob"), "loan": ("bob", "cid"), "gift": ("cid", "ann")}
ACCOUNTS = ("ann", "bob", "cid")


def order(source, target):
    return (source, target)  # your turn


@always
def accounts_are_locked(now):
    """Money moves only between accounts that this transfer has locked."""
    return all(
        now.lock[account] == transfer
        for transfer, accounts in TRANSFERS.items()
        if now.doing[transfer] == "moving"
        for account in accounts
    )


class LockOrder(Shared):
    def variables(self):
        return {"lock": each(ACCOUNTS, None), "doing": each(TRANSFERS, 0)}  # 0: no lock yet

    @action(transfer=TRANSFERS)
    def lock(self, now, transfer):
        wanted = order(*TRANSFERS[transfer])
        if now.doing[transfer] in range(len(wanted)):
            account = wanted[now.doing[transfer]]
            if now.lock[account] is None:
                now.lock[account] = transfer
                now.doing[transfer] += 1

    @action(transfer=TRANSFERS)
    def move(self, now, transfer):
        if now.doing[transfer] == len(order(*TRANSFERS[transfer])):
            now.doing[transfer] = "moving"

    @action(transfer=TRANSFERS)
    def unlock(self, now, transfer):
        if now.doing[transfer] == "moving":
            now.doing[transfer] = "done"
            for account in order(*TRANSFERS[transfer]):
                now.lock[account] = None

    def is_final(self, now):
        """The states in which a run may end. Stopping anywhere else is a deadlock."""
        return all(doing == "done" for doing in now.doing.values())

    def promises(self):
        return [accounts_are_locked]


# For the judge.
FAULTS = {}
HINTS = {
    "no deadlock": (
        "In the diagram each transfer waits for the next one, in a cycle. If all transfers use the same "
        "order, there is no cycle."
    ),
    "accounts are locked": "A transfer needs both accounts.",
}
LESSON = (
    "Acquiring locks in one global order prevents deadlocks. Databases instead detect the cycle and abort a "
    "transaction."
)
