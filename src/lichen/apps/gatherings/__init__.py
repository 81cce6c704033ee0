"""The app gatherings."""
