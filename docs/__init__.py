"""The documentation: the pages that ``everyway learn`` prints, and the ``exercises/``."""
