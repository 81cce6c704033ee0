"""The version of Lichen."""

__version__ = "0.1.0"
