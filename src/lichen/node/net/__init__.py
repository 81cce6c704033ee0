"""Networking: listeners, links, dialling, the local network, and sending messages and blobs."""
