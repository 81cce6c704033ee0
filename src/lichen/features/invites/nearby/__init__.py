"""Open invitations: computers on the steward's Wi-Fi ask to join a circle. See README.md."""
