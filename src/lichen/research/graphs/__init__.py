"""Graphs as arrays of edges, with generators and measures."""
