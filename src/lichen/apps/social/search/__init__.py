"""Full-text search: normalization, the query language, the index and results."""
