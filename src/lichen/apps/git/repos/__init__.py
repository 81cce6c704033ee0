"""Repositories: their messages, their refs, and the bare repositories built from them."""
