"""Commands that run the peer and show or change its connections."""
