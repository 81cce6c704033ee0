"""Finding messages again: private bookmarks and public tags."""
