"""The search over schedules. It knows nothing of servers or processes."""
