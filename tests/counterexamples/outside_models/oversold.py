"""Two shops that check the stock and then write back what is left, with shared variables."""

from attrs import frozen

from everyway import Shared, action, always, each

SHOPS = ("web", "phone")


@always
def stock_adds_up(state):
    return state.units_in_stock + len(state.shipped_orders) == 2


@frozen
class Warehouse(Shared):
    def variables(self):
        return {
            "next_step": each(SHOPS, "check"),
            "stock_seen": each(SHOPS, None),
            "audit_trail": (),
            "shipped_orders": frozenset(),
            "units_in_stock": 2,
        }

    @action(shop=SHOPS)
    def check_stock(self, now, shop):
        if now.next_step[shop] == "check" and now.units_in_stock > 0:
            now.stock_seen[shop], now.next_step[shop] = now.units_in_stock, "ship"

    @action(shop=SHOPS)
    def ship_order(self, now, shop):
        if now.next_step[shop] == "ship":
            now.units_in_stock, now.next_step[shop] = now.stock_seen[shop] - 1, "done"
            now.shipped_orders |= {shop}
            now.audit_trail += (shop,)

    def promises(self):
        return [stock_adds_up]
