"""The lists of dates and shifts that people type or paste. ``appkit.freehand`` reads each line."""
