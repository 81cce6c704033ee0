"""The pages about the peer itself: network, settings, status, data and files."""
