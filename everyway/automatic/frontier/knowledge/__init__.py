"""What the checks so far have shown."""
