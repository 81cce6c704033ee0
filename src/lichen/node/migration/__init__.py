"""Moving from ssb-server or another JavaScript peer: its folder is read and its place taken."""
