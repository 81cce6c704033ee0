"""What keeps a street going when its host's computer is lost for good."""
