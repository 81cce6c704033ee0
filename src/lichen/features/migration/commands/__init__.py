"""The commands for import and export."""
