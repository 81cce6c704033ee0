"""What every peer needs of recovery: earlier keys, an unfinished move, and checked words."""
