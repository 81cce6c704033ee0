"""The kind of menu entry that this system has."""

import sys

if sys.platform == "win32":
    from lichen.system.desktop.windows import Shortcut as MenuEntry
elif sys.platform == "darwin":
    from lichen.system.desktop.macos import Applet as MenuEntry
else:
    from lichen.system.desktop.xdg import DesktopFile as MenuEntry

__all__ = ["MenuEntry"]
