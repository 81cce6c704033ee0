"""The neighbours' market: offers and needs, deals, and accounts."""
