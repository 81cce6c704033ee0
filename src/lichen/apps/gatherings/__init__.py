"""Gatherings: what takes place when and where, and who attends."""
