"""Keeping an identity: recovery words, automatic backups, shares, and moving to a new key."""
