"""Random walks, for state spaces that are too large to enumerate, and the search for role diagrams."""
