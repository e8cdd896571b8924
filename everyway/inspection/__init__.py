"""Inspection of Python code and objects: whose code it is, its source, what it refers to, and what an object holds."""
