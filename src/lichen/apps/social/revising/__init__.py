"""Editing and deleting own messages, and the history of a post."""
