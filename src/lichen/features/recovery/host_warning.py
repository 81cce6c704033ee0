"""What a host is told wherever their words or shares are shown or made."""

from lichen.node.runtime.home import Home
from lichen.words import N_

OPENS_MEMBERS = N_(
    "With your backups, your words or enough of your shares also open every member that you host."
)


def host_warnings(home: Home) -> list[str]:
    """Return the warning if a data folder is a host's."""
    return [OPENS_MEMBERS] if home.is_host else []
