"""Small helpers for errors, files, names, text and quantities. They import nothing else of everyway."""
