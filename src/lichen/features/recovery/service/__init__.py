"""The methods for keeping and recovering an identity. None returns a key, its words or a share."""

from lichen.features.recovery.service import backups, comeback, move, shares, words

METHODS = words.METHODS | comeback.METHODS | backups.METHODS | shares.METHODS | move.METHODS
