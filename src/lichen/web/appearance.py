"""The settings for the appearance of pages. ``auto`` follows the browser's preference."""

from lichen.node.runtime.declared_settings import Setting

THEME = Setting("theme", str, "auto", ("auto", "light", "dark"))
CONTRAST = Setting("contrast", str, "auto", ("auto", "more", "normal"))
TEXT_SIZE = Setting("text_size", str, "normal", ("normal", "large", "larger"))
SHORTCUTS = Setting("shortcuts", str, "on", ("on", "off"))
APPEARANCE = (THEME, CONTRAST, TEXT_SIZE, SHORTCUTS)
