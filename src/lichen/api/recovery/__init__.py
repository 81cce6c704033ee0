"""The methods for keeping and recovering an identity. None returns a key, its words or a share."""
