"""The audit: background verification of the signatures that were deferred on receipt."""
