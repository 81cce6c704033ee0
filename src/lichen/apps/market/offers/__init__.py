"""Offers and needs, in public or within a private circle."""
