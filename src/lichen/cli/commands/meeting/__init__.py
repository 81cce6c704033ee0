"""Commands for invites, friend links and rooms."""
