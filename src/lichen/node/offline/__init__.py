"""For a peer that is rarely online: one exchange, who has the own feed, and bundles in files."""
