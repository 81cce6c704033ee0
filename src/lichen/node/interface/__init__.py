"""What apps see of a peer, and what they declare to it. The SDK offers these names."""
