"""Source selection: the fastest peer for new messages, and idle peers for a backlog."""
