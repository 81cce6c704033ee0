"""Reads the folder of a JavaScript peer, which is checked before each own message."""
