"""The team of a repository: its owner, maintainers, checkers and readers."""
