"""Actors as processes: how they are forked, what runs inside them, and how the scheduler drives them."""
