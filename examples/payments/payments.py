"""A service that takes and cancels payments. It does not depend on everyway.

``db`` is the adapter of ``database.py``, and ``stripe`` the client of the payment provider.
"""


async def pay(order, db, stripe):
    """Charge the card for an order. It is safe to retry."""
    status = await db.begin(order)
    if status == "pending":
        answer = await stripe.charge(order, key=order)
        status = await db.finish(order, "paid" if answer == "accepted" else "declined")
    return await settled(order, status, stripe)


async def cancel(order, db, stripe):
    """Cancel an order, unless it is paid."""
    return await settled(order, await db.finish(order, "cancelled"), stripe)


async def settled(order, status, stripe):
    """Return an order's status. If it is cancelled, first have the provider refund and block all its charges."""
    if status == "cancelled":
        await stripe.void(order)
    return status
