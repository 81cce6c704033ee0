"""``room`` and ``pub``: run a server and manage it."""
