"""The protocols as first-order theories, one per file, with their lemmas and their faulty variants."""
