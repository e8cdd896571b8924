"""The commands ``claims`` and ``exercises``. ``everyway/cli/program.py`` lists them."""
