"""Whose a file is, and who else can reach it: by its mode, or on Windows by its access list.

Like root, the system and the administrators of Windows can read everything, and do not count.
"""

import errno
import os
import stat
import sys
from pathlib import Path

if sys.platform == "win32":
    from functools import cache
    from typing import Any

    import win32api
    import win32security as security

    from lichen.system.windows import os_errors

    _SYSTEM = "S-1-5-18"
    _ADMINISTRATORS = "S-1-5-32-544"
    _OWNERS = ("S-1-3-0", "S-1-3-4")
    _HAS_ACCESS_LISTS = 8  # FILE_PERSISTENT_ACLS

    @cache
    def user_id() -> str:
        """Return the id of the user who runs this process."""
        token = security.OpenProcessToken(win32api.GetCurrentProcess(), security.TOKEN_QUERY)
        return security.ConvertSidToStringSid(
            security.GetTokenInformation(token, security.TokenUser)[0]
        )

    def is_own(path: Path) -> bool:
        """Return whether a file or folder belongs to this user."""
        owner = _read(path, security.OWNER_SECURITY_INFORMATION).GetSecurityDescriptorOwner()
        own_ids = {user_id(), _ADMINISTRATORS}  # an elevated program creates files for that group
        is_ours = owner is not None and security.ConvertSidToStringSid(owner) in own_ids
        return is_ours or not supports_permissions(path)

    def is_exposed(path: Path) -> bool:
        """Return whether the permissions of a file or folder give other users any access."""
        rules = _read(path, security.DACL_SECURITY_INFORMATION).GetSecurityDescriptorDacl()
        if rules is None:
            return True
        allowed = {
            security.ConvertSidToStringSid(rule[-1])
            for rule in map(rules.GetAce, range(rules.GetAceCount()))
            if rule[0][0] == security.ACCESS_ALLOWED_ACE_TYPE
        }
        return bool(allowed - {user_id(), _SYSTEM, _ADMINISTRATORS, *_OWNERS})

    def restrict(path: Path) -> None:
        """Close a file, or a folder and what is created in it, to other users."""
        inherited = "OICI" if path.is_dir() else ""
        rules = (f"(A;{inherited};FA;;;{name})" for name in (user_id(), _SYSTEM, _ADMINISTRATORS))
        closed = security.ConvertStringSecurityDescriptorToSecurityDescriptor(
            "D:P" + "".join(rules), security.SDDL_REVISION_1
        )
        parts = security.DACL_SECURITY_INFORMATION | security.PROTECTED_DACL_SECURITY_INFORMATION
        try:
            with os_errors(path):
                if inherited and any(path.iterdir()):  # only this call reaches what is inside
                    access = closed.GetSecurityDescriptorDacl()
                    security.SetNamedSecurityInfo(
                        str(path), security.SE_FILE_OBJECT, parts, None, None, access, None
                    )
                security.SetFileSecurity(str(path), parts, closed)
        except OSError:
            if supports_permissions(path):
                raise

    def supports_permissions(path: Path) -> bool:
        """Return whether the file system of a path supports permissions; FAT and exFAT do not."""
        from lichen.system.drives import volume_of  # noqa: PLC0415 (rarely needed)

        try:
            return bool(volume_of(path).flags & _HAS_ACCESS_LISTS)
        except OSError:
            return True

    def restricting_command(path: Path) -> list[str]:
        """Return the command with which a user closes a file in a private folder to others."""
        return ["icacls", str(path), "/reset"]

    def _read(path: Path, part: int) -> Any:
        with os_errors(path):
            return security.GetFileSecurity(str(path), part)

else:
    _NO_PERMISSIONS = {errno.ENOTSUP, errno.EOPNOTSUPP, errno.ENOSYS, errno.EROFS}

    def user_id() -> str:
        """Return the id of the user who runs this process."""
        return str(os.getuid())

    def is_own(path: Path) -> bool:
        """Return whether a file or folder belongs to this user."""
        return path.stat().st_uid == os.getuid()

    def is_exposed(path: Path) -> bool:
        """Return whether the permissions of a file or folder give other users any access."""
        return bool(path.stat().st_mode & 0o077)

    def restrict(path: Path) -> None:
        """Close a file or a folder to other users."""
        path.chmod(0o700 if path.is_dir() else 0o600)

    def supports_permissions(path: Path) -> bool:
        """Return whether the file system of a path supports permissions; FAT and exFAT do not.

        If others have access, this tries ``chmod`` and then restores the mode.
        """
        try:
            mode = stat.S_IMODE(path.stat().st_mode)
            if not mode & 0o077:
                return True
            path.chmod(mode & 0o700)
            is_closed = not is_exposed(path)
            path.chmod(mode)
        except OSError as error:
            return error.errno not in _NO_PERMISSIONS
        return is_closed

    def restricting_command(path: Path) -> list[str]:
        """Return the command with which a user closes a file in a private folder to others."""
        return ["chmod", "600", str(path)]
