"""Incoming and outgoing muxrpc calls: a module for each part of the protocol, and a table."""
