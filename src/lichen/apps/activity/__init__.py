"""Activity: mentions, replies, reactions, follows, names and updates, with notifications."""
