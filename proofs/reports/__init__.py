"""Output formats for proofs: wording, JSON, state tables and pictures. They print nothing."""
