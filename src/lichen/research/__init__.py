"""Research on gossip: array models, checks against reference values, and experiments."""
