"""The service's SQL."""

SCHEMA = "CREATE TABLE payments (customer_order TEXT PRIMARY KEY, status TEXT NOT NULL)"


class Payments:
    """Stores one row per order. A final status never changes."""

    def __init__(self, connection):
        self.connection = connection

    async def begin(self, order):
        """Record an order as pending unless it already exists, and return its status."""
        with self.connection:
            self.connection.execute(
                "INSERT INTO payments VALUES (?, 'pending') ON CONFLICT DO NOTHING", (order,)
            )
            return self._status(order)

    async def finish(self, order, status):
        """Give an order a final status unless it has one, and return its status."""
        with self.connection:
            self.connection.execute(
                "INSERT INTO payments VALUES (:order, :status) "
                "ON CONFLICT DO UPDATE SET status = :status WHERE status = 'pending'",
                {"order": order, "status": status},
            )
            return self._status(order)

    def _status(self, order):
        row = self.connection.execute(
            "SELECT status FROM payments WHERE customer_order = ?", (order,)
        ).fetchone()
        return row and row[0]
