"""Databases as nodes, and the engines that run their adapters."""
