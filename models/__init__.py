"""The library of protocol models, one protocol family per file.

``catalogue.py`` maps command-line names to models, and ``specifications.py`` holds the abstract
specifications that they refine. ``deprecated.py`` and ``language/`` keep the names of earlier releases
working.
"""
