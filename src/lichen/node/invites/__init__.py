"""What the core needs of invites: joined rooms, guests, and circles that are being entered."""
