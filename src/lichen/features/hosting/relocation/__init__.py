"""Moves a host to another computer, by a last backup and its restore."""
