"""Chooses the next checks."""
