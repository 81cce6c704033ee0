"""The form with which a device turns its notifications on and off."""

from urllib.parse import urlsplit

import msgspec

from lichen.appkit.forms import by_act
from lichen.apps.activity.push import PushOutlet
from lichen.apps.activity.push_texts import Notification
from lichen.sdk import ApiError, Subscription
from lichen.sdk.web import Answer, Moved, Visit
from lichen.words import N_

PATH = "/activity/settings"
ADDRESS_CHARACTERS_MAX = 4096
"""A browser's subscription has a few hundred."""


async def state_of(visit: Visit, error: ApiError | None) -> dict[str, object]:
    """Return the data for ``push.html``; none on the peer's own computer."""
    push = visit.peer.push
    if not visit.device:
        return {}
    return {
        "push_key": await push.key(visit.device_id) if push.is_available() else "",
        "subscription": push.subscriptions().get(visit.device_id),
        "is_hosted": visit.peer.host is not None,
        "is_saved": "saved" in visit.query,
        "fault": error,
        "typed": visit.form,
    }


async def _turn_on(visit: Visit) -> Answer:
    """Save a subscription once its push service has accepted a first notification."""
    peer = visit.peer
    address = visit.form.get("address", "")
    if not (visit.device and peer.push.is_available()) or len(address) > ADDRESS_CHARACTERS_MAX:
        raise ApiError("usage", N_("This form could not be read."))
    subscription = _chosen(visit, address)
    first = Notification(visit.words.gettext("Notifications work."), "", PATH, "first")
    async with peer.lock("activity.push"):  # one connection at a time
        outcome = await peer.push.send(visit.device_id, subscription, msgspec.json.encode(first))
    if outcome == "failed":
        words = N_("The browser's push service cannot be reached. Try again later.")
        raise ApiError("unreachable", words)
    if outcome != "sent":
        words = N_("The browser's push address does not work. Try again, or use another browser.")
        raise ApiError("refused", words)
    peer.push.save(visit.device_id, subscription)
    peer.shared(PushOutlet).wake()
    return Moved(PATH)


async def _change(visit: Visit) -> Answer:
    """Save the choices of a device that has subscribed."""
    if known := visit.peer.push.subscriptions().get(visit.device_id):
        changed = _chosen(visit, known.address, has_failed=known.has_failed)
        visit.peer.push.save(visit.device_id, changed)
    return Moved(f"{PATH}?saved")


async def _turn_off(visit: Visit) -> Answer:
    """End the subscription of a device."""
    visit.peer.push.save(visit.device_id, None)
    return Moved(PATH)


def _chosen(visit: Visit, address: str, *, has_failed: bool = False) -> Subscription:
    return Subscription(
        address,
        urlsplit(visit.origin).hostname or "",
        visit.words.language,
        wants_chat="chat" in visit.form,
        shows_text="text" in visit.form,
        has_failed=has_failed,
    )


submit = by_act({"on": _turn_on, "change": _change, "off": _turn_off})
