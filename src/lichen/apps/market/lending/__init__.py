"""The pages for lending and giving within a private circle."""
