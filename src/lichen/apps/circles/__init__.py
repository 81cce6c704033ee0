"""Circles, and the questions with which people decide and act together."""
