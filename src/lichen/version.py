"""The version of Lichen."""

__version__ = "0.2.0"
