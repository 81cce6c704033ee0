"""The commands for keeping and recovering an identity."""
