"""What built-in apps use of the check that no old key of somebody who has moved reads a message.

``node/interface/readers.py`` has the rule. ``correspondents`` says whose direct messages are no
requests.
"""

from lichen.node.interface.correspondents import correspondents
from lichen.node.interface.readers import circles_to_remove_from, moved_among, old_readers
from lichen.node.old_keys import Purpose, check_newcomers, old_key_warning

__all__ = [
    "Purpose",
    "check_newcomers",
    "circles_to_remove_from",
    "correspondents",
    "moved_among",
    "old_key_warning",
    "old_readers",
]
