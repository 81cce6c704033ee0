"""Transports: a module for each, listed in ``endpoints.transports_over``."""
