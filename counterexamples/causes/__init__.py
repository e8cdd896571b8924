"""The causes of a violation: the last writes of its values, and the faults and races that these go back to."""
