"""What the pages read: trees, commits, diffs, formatted files, releases."""
