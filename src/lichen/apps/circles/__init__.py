"""Circles, and the polls with which people decide and act together."""
