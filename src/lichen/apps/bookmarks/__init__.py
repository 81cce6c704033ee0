"""Private bookmarks and public tags."""
