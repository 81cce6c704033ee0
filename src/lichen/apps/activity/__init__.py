"""What concerns the owner: mentions, replies, reactions, follows, names; notifications."""
