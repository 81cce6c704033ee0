"""The method that notes a check of the recovery words. No method takes or returns the words."""

from lichen.api.call import OwnCall
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.node.interface.app import Method, answer
from lichen.node.recovery.checked_words import CHECKED
from lichen.words import N_


async def note_checked(call: OwnCall) -> JsonValue:
    """Note that the owner has the recovery words of the own id, which is the argument.

    The caller has compared them with the secret file. Returns ``{id, isChecked}``.
    """
    own = call.service.keyring.id
    if call.arg() != own:
        raise ApiError("wrong-key", N_("Your id is {id}.", id=own))
    call.service.store.local.set_setting(CHECKED, own)
    return {"id": own, "isChecked": True}


METHODS: dict[str, Method] = {"lichen.noteWordsChecked": answer(note_checked)}
