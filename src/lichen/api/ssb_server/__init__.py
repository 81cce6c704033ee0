"""Methods that let programs written for ssb-server 16 work with this peer.

Only local programs can call them. docs/reference/ssb-server.md describes them.
"""
