"""The app activity."""
