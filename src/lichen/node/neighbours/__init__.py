"""What the core needs to choose neighbours, and its choices in words."""
