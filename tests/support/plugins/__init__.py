"""Plugins for pytest; ``pyproject.toml`` loads them."""
