"""Checks of models against published, remembered and our own reference values."""
