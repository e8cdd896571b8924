"""The expected explanations for the models in ``tests/counterexamples/outside_models/``."""

CASES = {
    # The module: its model, the faults, the causes, and the wrong change.
    "zab": ("Zab", {}, [], "transaction_history (1,) → ()"),
    "lease": ("Lease", {}, [], "current_holder alice → None"),
    "chain": ("Chain", {}, [8], "last_applied_sequence 2 → 1"),
    "erased_vote": ("Election", {"crashes": 1, "restarts": 1}, [5], "voted_for n1 → None"),
    "lost_request": ("Shop", {"losses": 1}, [3], "order_status browsing → waiting"),
    "lost_update": ("Counter", {}, [8], "page_views 1 → 1"),
    "diverged_log": ("Partition", {}, [], "partition_log () → (2,)"),
    "oversold": ("Warehouse", {}, [4], "units_in_stock 1 → 1"),
}
