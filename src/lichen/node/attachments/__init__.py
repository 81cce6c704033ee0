"""Attachments: files that are prepared, stored as blobs and linked from a message."""
