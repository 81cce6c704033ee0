"""The encrypted picture of a form that was sent without JavaScript."""

from lichen.node.attachments.files import attach
from lichen.node.errors import ApiError
from lichen.node.interface.page import Upload
from lichen.node.interface.peer import Peer
from lichen.words import N_


async def add_private_picture(peer: Peer, upload: Upload) -> str:
    """Store a picture encrypted, and return its link. Raises ApiError if it is no picture.

    The file is not shared with other peers yet.
    """
    attached = await attach(peer, upload, is_private=True)
    if not attached.type.startswith("image/"):
        hint = N_("Use a JPEG, PNG, WebP or GIF.")
        raise ApiError("usage", N_("This file is not a readable picture."), hint)
    return attached.link
