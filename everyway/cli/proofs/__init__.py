"""Options and terminal reports of ``everyway prove`` and ``everyway bridge``."""
