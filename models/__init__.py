"""The protocols that come with everyway, one file each, written in the words of ``language/``.

``specifications.py`` has what they are to implement.

``catalogue.py`` knows them by the names of the command line. ``deprecated.py`` and ``language/`` keep the names of
earlier releases working.
"""
