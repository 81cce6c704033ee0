"""The method that notes a check of the recovery words. No method takes or returns the words.

The words are the secret key, so the caller compares them itself. The setting holds the id and not a
flag, so that the check does not count for another identity after a move. Automatic backups wait for
it, since the words open them.
"""

from lichen.api.call import own_methods
from lichen.features.recovery.api import words as api
from lichen.node.errors import ApiError
from lichen.node.recovery.checked_words import CHECKED
from lichen.node.runtime.service import Service
from lichen.words import N_


async def note_checked(service: Service, request: api.NoteWordsChecked) -> api.WordsChecked:
    """Note that the owner has the words. Raises ApiError unless the request names the own id."""
    own_id = service.keyring.id
    if request.id != own_id:
        raise ApiError("wrong-key", N_("Your id is {id}.", id=own_id))
    service.store.local.set_setting(CHECKED, own_id)
    return api.WordsChecked(own_id, is_checked=True)


METHODS = own_methods(note_checked)
