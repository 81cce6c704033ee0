"""Repositories: their messages, their refs, and the bare repositories made of them."""
