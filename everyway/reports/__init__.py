"""Output formats for an ``Answer``: JSON, the page of the automatic search, exit codes and shared wording."""
