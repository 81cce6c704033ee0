"""The methods that take a map-filter-reduce query: see docs/reference/ssb-server.md."""
