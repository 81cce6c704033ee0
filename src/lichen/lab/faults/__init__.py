"""Fault injection: plans drawn from a seed, run in a world, and shrunk when they fail."""
