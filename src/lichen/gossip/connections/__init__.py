"""Connections: dialling, neighbour selection, flow control and closing."""
