"""Moderation: mutes, blocks, block lists of others, and what they hide."""
