"""Muting and blocking, for every app that offers it. ``people.hiding`` decides what they hide."""
