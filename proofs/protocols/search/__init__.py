"""The search for lemmas on small finite instances. Nothing here is trusted: its result is checked for any size."""
