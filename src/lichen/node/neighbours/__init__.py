"""What the brain needs to choose neighbours, and its choices in words."""
