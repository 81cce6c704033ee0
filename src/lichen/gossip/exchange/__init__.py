"""The rules for exchanging feeds and blobs: what is wanted, announced, requested and sent."""
