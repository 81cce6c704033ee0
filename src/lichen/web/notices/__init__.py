"""Gathers the notices of a page, decides which interrupts, and lists the others."""
