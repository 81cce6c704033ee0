"""The method that notes a check of the recovery words. No method takes or returns the words."""

from lichen.api.call import own_methods
from lichen.features.recovery.api import words as api
from lichen.node.errors import ApiError
from lichen.node.recovery.checked_words import CHECKED
from lichen.node.runtime.service import Service
from lichen.words import N_


async def note_checked(service: Service, request: api.NoteWordsChecked) -> api.WordsChecked:
    """Note that the owner has the words. Raises ApiError unless the request names the own id."""
    own = service.keyring.id
    if request.id != own:
        raise ApiError("wrong-key", N_("Your id is {id}.", id=own))
    service.store.local.set_setting(CHECKED, own)
    return api.WordsChecked(own, is_checked=True)


METHODS = own_methods(note_checked)
