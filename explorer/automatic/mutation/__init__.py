"""Mutation testing: which small bugs in a model its promises detect."""
