"""Seeds that people give away."""
