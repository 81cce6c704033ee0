"""The peer runtime: sockets, timers, keys."""
