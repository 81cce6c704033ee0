"""Encryption of private messages, group messages and attachments."""
