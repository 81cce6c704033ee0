"""What runs a peer: its folder, its keys, the shell around the core, and their lifetime."""
