"""Names, pictures, follows and blocks, for every app."""
