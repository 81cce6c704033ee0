"""Reproductions of published tables, with tolerances."""
