"""The side of a room that peers connect to: attendants, tunnels and the other calls."""
