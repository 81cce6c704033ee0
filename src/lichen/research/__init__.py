"""Research on gossip: array models, reproductions of published tables, and experiments."""
