"""The commands for checks, backups and disk usage."""
