"""Posters: one printed link with which many people ask to join a circle. See README.md."""
