"""Messages: ids, keys, canonical JSON and the rules of validation."""
