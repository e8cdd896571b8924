"""The commands ``prove``, ``prove-cap``, ``bridge``, ``symbolic`` and ``timing``, one module each."""
