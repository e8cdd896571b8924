"""A fake payment provider for unit tests, local runs and the model."""

from collections import Counter

from everyway.code import pick


class Stripe:
    """Charges a card at most once per idempotency key."""

    def __init__(self):
        self._answers = {}
        self.charges = Counter()
        self.kept = Counter()

    async def charge(self, order, key=None):
        """Charge the card for an order, and return "accepted" or "declined"."""
        if key in self._answers:
            return self._answers[key]
        answer = pick("accepted", "declined")
        if answer == "accepted":
            self.charges[order] += 1
            self.kept[order] += 1
        if key:
            self._answers[key] = answer
        return answer

    async def refund(self, order):
        """Refund all charges for an order."""
        self.kept[order] = 0

    async def void(self, order):
        """Refund an order, and decline all later charges with its key."""
        await self.refund(order)
        self._answers[order] = "declined"
