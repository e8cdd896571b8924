"""Decision trees that cache the results of properties and of actions, by the values that each call has read."""
