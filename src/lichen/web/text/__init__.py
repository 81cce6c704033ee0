"""Render untrusted text as safe HTML."""
