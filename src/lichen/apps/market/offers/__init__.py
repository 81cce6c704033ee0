"""Offers and needs: the public part of the market."""
