"""Lets a standby (a circle's steward or deputy) host its members if their host is lost for good."""
