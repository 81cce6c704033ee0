"""Candidates for the core's choice of neighbours, and explanations of that choice."""
