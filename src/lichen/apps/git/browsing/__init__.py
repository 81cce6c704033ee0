"""Reading the trees, commits and diffs of a bare repository."""
