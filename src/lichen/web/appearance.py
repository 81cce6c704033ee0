"""The settings for the appearance of pages. ``auto`` follows the browser's preference.

The page Settings saves them, and ``frame.py`` reads them for every page.
"""

from lichen.node.runtime.declared_settings import Setting

THEME = Setting("theme", str, "auto", ("auto", "light", "dark"))
CONTRAST = Setting("contrast", str, "auto", ("auto", "more", "normal"))
TEXT_SIZE = Setting("text_size", str, "normal", ("normal", "large", "larger"))
SHORTCUTS = Setting("shortcuts", str, "on", ("on", "off"))
"""Whether pages react to keyboard shortcuts."""
APPEARANCE = (THEME, CONTRAST, TEXT_SIZE, SHORTCUTS)
