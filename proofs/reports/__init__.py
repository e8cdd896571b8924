"""Output formats for proofs: wording, state tables, pictures and JSON."""
