"""Moderation: mutes, blocks, other people's block lists, and what they hide."""
