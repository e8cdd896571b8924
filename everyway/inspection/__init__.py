"""Inspection of Python code and objects: whose code it is, what a function refers to, and what an object holds."""
