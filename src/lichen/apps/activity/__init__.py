"""Activity: mentions, replies, reactions, follows and names, with notifications."""
