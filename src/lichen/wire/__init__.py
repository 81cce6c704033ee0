"""The connection protocol: bytes in, events and bytes out. No sockets, clocks or randomness."""
