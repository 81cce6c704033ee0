"""Where a host keeps the data folders of its members, whose databases get small pages.

The place tells such a folder from that of any other peer even while it is still empty, which is
when a restore or an admission creates the databases.
"""

import re
from pathlib import Path

MEMBERS_FOLDER = "hosting/members"
"""In the data folder of a host. It has one folder for each member, named by an id."""
MEMBER_ID_PATTERN = "[0-9a-f]{12}"
INCOMPLETE_PREFIX = "incomplete-"
"""Precedes the id while a member's folder is being prepared or deleted."""
_IN_MEMBER_FOLDER = f"/{MEMBERS_FOLDER}/(?:{INCOMPLETE_PREFIX})?{MEMBER_ID_PATTERN}/"


def is_in_member_folder(path: Path) -> bool:
    """Return whether a file lies in a hosted member's data folder, or in a subfolder of that."""
    # Links are not resolved: the host may keep its members on another disk.
    text = path.absolute().as_posix()
    return MEMBERS_FOLDER in text and re.search(_IN_MEMBER_FOLDER, text) is not None
