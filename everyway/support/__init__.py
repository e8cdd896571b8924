"""Small helpers for errors, files, processes, names, text and quantities. They import nothing else of everyway."""
