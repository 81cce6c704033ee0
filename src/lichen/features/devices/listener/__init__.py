"""Other devices of the owner, such as a phone: their HTTPS listener, and pairing."""
