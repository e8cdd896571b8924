"""The wording and the JSON of ``everyway explain`` and ``everyway history``."""
