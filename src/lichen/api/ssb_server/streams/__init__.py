"""The streams of ssb-db, and the indexes and the engine that they share with queries."""
