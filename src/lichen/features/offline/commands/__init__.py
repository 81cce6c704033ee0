"""The commands for a single sync and for bundles."""
