"""Open data: feeds and JSON that are served without a session, and downloads."""
