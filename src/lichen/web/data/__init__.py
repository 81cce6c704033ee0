"""Open data: what feed readers and scripts get without a session, and files to take away."""
