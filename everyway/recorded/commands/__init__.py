"""The commands ``explain``, ``history`` and ``conform``. ``everyway/cli/program.py`` lists them."""
