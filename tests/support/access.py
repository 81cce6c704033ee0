"""Who can reach a file: by its mode, or on Windows by its access list."""

import stat
import sys
from pathlib import Path

from lichen.system.permissions import is_exposed, user_id


def has_mode(path: Path, mode: int) -> bool:
    """Return whether a file has a mode. On Windows only access for others is compared."""
    if sys.platform == "win32":
        return is_exposed(path) == bool(mode & 0o077)
    return stat.S_IMODE(path.stat().st_mode) == mode


def expose(path: Path, mode: int = 0o644) -> None:
    """Open a file to other users. On Windows everybody may then read it."""
    if sys.platform != "win32":
        path.chmod(mode)
        return
    import win32security as security  # noqa: PLC0415 (not on every system)

    rules = security.ConvertStringSecurityDescriptorToSecurityDescriptor(
        f"D:(A;;FA;;;{user_id()})(A;;FR;;;WD)", security.SDDL_REVISION_1
    )
    security.SetFileSecurity(str(path), security.DACL_SECURITY_INFORMATION, rules)
