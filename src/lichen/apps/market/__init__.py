"""A market for neighbours: offers and needs, deals, and accounts."""
