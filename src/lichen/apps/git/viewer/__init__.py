"""Read access for the pages: trees, commits, diffs, formatted files and releases."""
