"""Output formats for proofs: shared wording, state tables and pictures."""
