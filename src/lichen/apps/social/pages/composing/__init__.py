"""Around the composer: the time to undo, forms sent twice, answers while somebody types."""
