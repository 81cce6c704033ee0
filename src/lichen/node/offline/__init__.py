"""For peers that are rarely online: one-shot sync, receipts for the own feed, and bundles."""
