"""Private messages, groups, drafts and facts: everything that only the owner's key decrypts."""
