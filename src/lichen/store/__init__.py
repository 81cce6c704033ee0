"""The store: SQLite databases and blobs on disk, with one writer thread. See README.md."""
