"""Private messages, encrypted for one person or a few."""
