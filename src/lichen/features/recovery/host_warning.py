"""What a host is told wherever their words or shares are shown or made."""

from pathlib import Path

from lichen.features.hosting import is_host
from lichen.words import N_

OPENS_MEMBERS = N_(
    "With your backups, your words or enough of your shares also open every member that you host."
)


def host_warnings(directory: Path) -> list[str]:
    """Return the warning if a data folder is a host's."""
    return [OPENS_MEMBERS] if is_host(directory) else []
