"""Maintenance of a data directory: check, repair, backup and restore."""
