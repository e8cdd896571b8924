"""Systems with time bounds on delays and timeouts."""
