"""One module for each command. ``cli/program.py`` lists them."""
