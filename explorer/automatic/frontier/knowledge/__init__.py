"""What the checks so far have shown.

``evidence.py`` holds the results. These modules are functions of it, and each imports only those before it:

- ``doubted.py``: the results that are unconfirmed.
- ``implications.py``: which checks are unnecessary.
- ``bugs.py``: which violations are within the model's assumptions.
- ``recording.py``: adds a result.

``bounding.py`` has the bound on growing parts, and ``extent.py`` says what the report may claim. The other modules
confirm, shrink and audit results.
"""
