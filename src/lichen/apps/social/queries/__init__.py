"""Queries on the views, for pages and methods."""
