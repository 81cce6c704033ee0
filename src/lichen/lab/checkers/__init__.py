"""Invariants of a simulation, checked while it runs and after it has settled."""
