"""Private groups, whose members share one encryption key."""
