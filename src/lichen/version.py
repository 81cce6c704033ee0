"""The version of Lichen."""

__version__ = "0.6.0"
