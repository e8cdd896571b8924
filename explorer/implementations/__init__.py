"""Compares implementations with a model: generated conformance tests, and trace validation of logs."""
