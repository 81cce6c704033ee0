"""Commands for an unattended peer: service, health, token."""
