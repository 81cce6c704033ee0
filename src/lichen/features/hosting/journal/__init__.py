"""The journal, which continues a host's newest backup with every new message and picture."""
