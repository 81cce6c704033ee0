"""The warning for a host, wherever their recovery words or shares are shown or made.

A host keeps the keys of hosted members, and saves them in backups that its own key opens. The words
are that key, and enough of the shares that friends keep give it too.
"""

from lichen.node.runtime.home import Home
from lichen.words import N_

OPENS_MEMBERS = N_(
    "With your backups, your words or enough of your shares also open every member that you host."
)


def host_warnings(home: Home) -> list[str]:
    """Return the warning if a data folder is a host's; otherwise an empty list."""
    return [OPENS_MEMBERS] if home.is_host else []
