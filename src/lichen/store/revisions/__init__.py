"""Edits and deletions, applied to every message that an app reads."""
