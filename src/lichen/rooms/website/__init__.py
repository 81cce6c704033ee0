"""The public website of a room or pub: invites, aliases, notices, sign-in, admin pages."""
