"""The newcomer's first step with an open invitation: agrees on the six digits, and asks.

An open invitation is a broadcast on a Wi-Fi by the steward of a private circle. It is not signed,
so both people compare six digits before the steward admits anybody. These are a hash of a random
nonce from each side. The newcomer first sends only a hash of its nonce, the *commitment*, so that
neither side can choose them. The request is then handed to ``Applications``, which sends it, and
repeats it like that of a poster until the steward has decided.

The digits are agreed once for each time that the owner asks. If the peer began again by itself, a
faked invitation could go on until it got digits that suit it.
"""

import time
from secrets import token_hex

import msgspec

from lichen.features.invites import join
from lichen.features.invites.api import ApplicationRow
from lichen.features.invites.circle_links import AWAITED_S_MAX, CircleLinks
from lichen.features.invites.guest_call import redeem
from lichen.features.invites.nearby.exchange import Offer
from lichen.features.invites.posters.applications import Applications, refusal_error
from lichen.feed.invites import LinkedCircle, PeerAddress
from lichen.feed.posters import NOTE_CHARACTERS_MAX
from lichen.feed.refs import is_cloaked_id, is_feed_id, is_msg_id
from lichen.feed.short_links import ShortLink, code_of, commitment_to
from lichen.node.errors import ApiError
from lichen.node.first_message import require_warning
from lichen.node.invites.nearby import HeardInvitation, shown_name
from lichen.node.invites.pending_circles import Application, PendingCircle
from lichen.node.net.connect import check_peer
from lichen.node.runtime.service import Service
from lichen.text.lines import clean_line
from lichen.words import N_

_UNREACHABLE = N_("Try again. If it keeps failing, check the inviter's firewall, or use a hotspot.")


async def ask(service: Service, heard: HeardInvitation, name: str, note: str) -> ApplicationRow:
    """Ask to join the circle of an invitation, and return the request's state. Raises ApiError.

    An empty ``name`` stands for the owner's own.
    """
    steward = PeerAddress(heard.address, heard.invitation.steward)
    seed = heard.invitation.seed
    name = await join.asking_name(service, name, is_public=False)
    # Joining is signed later, in the background. So if it would be the first message after a
    # restore, the owner has to accept the warning about that now.
    require_warning(service.store)
    check_peer(service.context, steward.peer)

    nonce = token_hex(16)
    commitment = commitment_to(nonce)
    answer = await redeem(service.context, steward, seed, _UNREACHABLE, commitment=commitment)
    stewards_nonce, linked = _read_offer(answer)
    await CircleLinks.of(service).check(linked)
    code = code_of(steward.peer, service.keyring.id, stewards_nonce, nonce)

    invitation_key = service.keyring.for_invite(seed).id
    note = clean_line(note, NOTE_CHARACTERS_MAX)
    now_s = time.time()
    circle = PendingCircle(
        id=linked.id,
        creator=linked.creator,
        group=linked.group,
        name=shown_name(linked.name),
        inviter=steward.peer,
        accepted_s=now_s,
        awaits="door",  # the request has not been delivered yet
        code=code,
        is_nearby=True,
    )
    # ``Application`` is shaped for posters. Here there is no link and no tag, and the steward is
    # both the ``room`` to dial and the only one who takes requests (``doors``). ``had_room`` says
    # that there is no room to leave afterwards, and ``until_ms`` is when the owner stops waiting.
    application = Application(
        circle=circle,
        request=service.keyring.sign_request(invitation_key, name, note, agreed_code=code),
        short=ShortLink("", ""),
        seed=seed,
        room=steward,
        tag="",
        until_ms=int((now_s + AWAITED_S_MAX) * 1000),
        doors=(steward.peer,),
        had_room=True,
        nonce=nonce,
    )
    # This turns the setting "Public network" off for a new user.
    with service.public_network.joining(is_private=True):
        return join.application_row(await Applications.of(service).begin(application))


def _read_offer(answer: bytes) -> tuple[str, LinkedCircle]:
    """Return the steward's nonce and the circle. Raises ApiError for a refusal or a bad answer."""
    try:
        offer = msgspec.json.decode(answer, type=Offer)
    except ValueError, RecursionError:
        offer = Offer()
    if offer.refusal:
        raise refusal_error(offer.refusal, is_nearby=True)
    circle = offer.circle
    # Only a private circle, which has the (cloaked) id of a group, is accepted: joining a public
    # one would publish the owner's name.
    if (
        circle
        and is_msg_id(circle.id)
        and is_feed_id(circle.creator)
        and is_cloaked_id(circle.group)
    ):
        return offer.nonce, circle
    raise ApiError("invalid", N_("This invitation does not lead into a private circle."))
