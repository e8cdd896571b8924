"""Output formats for results: JSON, HTML pages, regression tests, exit codes and shared wording."""
