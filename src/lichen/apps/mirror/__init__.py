"""A mirror: feeds and their blobs are kept available beyond the own follows."""
