"""Recordings of real cores, played again: the same events give the same effects everywhere."""
