"""The pages of repositories."""
