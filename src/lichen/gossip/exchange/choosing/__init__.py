"""Finding better sources: the quickest for the news of a feed, and idle ones for a backlog."""
