"""Parsing and signature verification on several cores."""
