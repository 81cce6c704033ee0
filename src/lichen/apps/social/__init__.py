"""The social app: posts, threads, channels, profiles, follows and search."""
