"""File names that every system allows. Windows is the strictest."""

import re

_FORBIDDEN = re.compile(r'[\x00-\x1f<>:"/\\|?*]|[. ]$')
_DEVICE = re.compile(r"(?i)(?:con|conin\$|conout\$|prn|aux|nul|(?:com|lpt)[\d¹²³]) *(?:\.|$)")


def portable_name(name: str) -> str:
    """Return a name unchanged if it is allowed, and otherwise a similar one."""
    allowed = _FORBIDDEN.sub("_", name)
    return f"_{allowed}" if _DEVICE.match(allowed) else allowed
