"""Gatherings: events with a time, a place and attendees, in public or in a private circle."""
