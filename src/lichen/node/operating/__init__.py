"""What an unattended peer needs: a health check, its service manager, tokens for scripts."""
