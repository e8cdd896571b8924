"""Small helpers for errors, names, text and quantities. They import nothing else of everyway."""
