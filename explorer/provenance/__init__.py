"""What a stored search depends on, and whether that has changed."""
