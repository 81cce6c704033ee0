"""Answers for programs (Atom, JSON, method calls, git, health checks), and downloads."""
