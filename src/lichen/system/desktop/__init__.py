"""The user's desktop: the applications menu, ``ssb:`` links, and programs that start at login."""
