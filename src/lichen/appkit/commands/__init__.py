"""What the commands of several apps share. A peer never imports this package."""
