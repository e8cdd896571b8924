"""Reads logs in layers: ``sources`` (text), ``records`` and ``otel`` (records), ``order``, and ``steps``."""
