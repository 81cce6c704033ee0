"""The version of Lichen."""

__version__ = "0.5.0"
