"""Gatherings: public events with a time, a place and attendees."""
