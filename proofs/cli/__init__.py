"""The options and the terminal output that the commands of ``commands/`` share or delegate to."""
