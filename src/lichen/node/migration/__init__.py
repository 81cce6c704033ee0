"""Migration from ssb-server or another JavaScript peer."""
