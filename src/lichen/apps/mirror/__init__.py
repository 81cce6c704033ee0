"""A mirror replicates and serves chosen feeds and their blobs beyond the owner's follows."""
