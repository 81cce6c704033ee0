"""The commands for invites and rooms."""
