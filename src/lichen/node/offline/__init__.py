"""For peers that are rarely online: one-shot sync, bundles, and the export to SQLite."""
