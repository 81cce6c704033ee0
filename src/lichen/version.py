"""The version of Lichen."""

__version__ = "0.3.0"
