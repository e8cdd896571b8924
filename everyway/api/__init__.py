"""The functions that ``everyway`` exports: they run searches and return results, and print nothing."""
