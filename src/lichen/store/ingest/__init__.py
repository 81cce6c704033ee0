"""Validation of received messages: chain, signature and position. Nothing is written here."""

from lichen.store.ingest.decision import decide
from lichen.store.ingest.values import (
    Claimed,
    Decided,
    Grown,
    HeldLog,
    IngestResult,
    Kept,
    Pass,
    Signatures,
    Unaudited,
)

__all__ = [
    "Claimed",
    "Decided",
    "Grown",
    "HeldLog",
    "IngestResult",
    "Kept",
    "Pass",
    "Signatures",
    "Unaudited",
    "decide",
]
