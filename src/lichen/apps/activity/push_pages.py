"""The form with which a paired device turns Web Push on and off, and the renewal of it.

A *subscription* holds the address that the device's browser got from its push service, and the
choices of its user. The form is part of the page at ``PATH``, which ``pages`` builds with
``state_of`` and ``submit``. The peer's own computer is no device (``visit.device`` is empty), and
cannot subscribe.

A browser can lose its subscription unnoticed. So ``push_renewal.js`` asks at ``RENEWAL_PATH`` which
one the peer has, and posts a new one if the browser has another or none. It does so by itself if it
can, and otherwise after a *tap* of the user on a button.
"""

from urllib.parse import urlsplit

import msgspec
from msgspec.structs import replace

from lichen.appkit.forms import by_act
from lichen.apps.activity.push import PushOutlet
from lichen.apps.activity.push_texts import Notification
from lichen.sdk import ApiError, Subscription
from lichen.sdk.web import Answer, Moved, Page, Sent, Visit
from lichen.words import N_

PATH = "/activity/settings"
RENEWAL_PATH = "/activity/subscription"
ADDRESS_CHARACTERS_MAX = 4096
"""The longest address to accept. A browser's subscription has a few hundred characters."""


async def state_of(visit: Visit, error: ApiError | None) -> dict[str, object]:
    """Return the data for ``push.html``; empty on the peer's own computer.

    ``push_key``, with which the browser subscribes, is empty if the library for Web Push is not
    installed.
    """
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
    subscription = _with_choices(visit, _subscription_in_form(visit))
    await _send_first(visit, subscription)
    _save(visit, subscription)
    return Moved(PATH)


async def _send_first(visit: Visit, subscription: Subscription) -> None:
    """Send a test notification. Raises ApiError unless the push service accepts it."""
    peer = visit.peer
    title = visit.words.gettext("Notifications work.")
    first = Notification(title=title, body="", path=PATH, tag="first")
    async with peer.lock("activity.push"):  # one connection at a time
        outcome = await peer.push.send(visit.device_id, subscription, first.encode(), first.tag)
    if outcome == "failed":
        message = N_("The browser's push service cannot be reached. Try again later.")
        raise ApiError("unreachable", message)
    if outcome != "sent":
        message = N_("The browser's push address does not work. Try again, or use another browser.")
        raise ApiError("refused", message)


async def _change(visit: Visit) -> Answer:
    """Save the choices of a device that has subscribed."""
    if stored := visit.peer.push.subscriptions().get(visit.device_id):
        visit.peer.push.save(visit.device_id, _with_choices(visit, stored))
    return Moved(f"{PATH}?saved")


async def _turn_off(visit: Visit) -> Answer:
    """End the subscription of a device."""
    visit.peer.push.save(visit.device_id, None)
    return Moved(PATH)


async def _send_state(visit: Visit) -> Answer:
    """Tell a page which subscription its browser should have; null if notifications are off.

    ``address`` is empty if the service says that the subscription is gone. ``needsTap`` says that a
    renewal without a tap would be refused.
    """
    push = visit.peer.push
    stored = push.subscriptions().get(visit.device_id) if visit.device else None
    state = None
    if stored and push.is_available():
        key = await push.key(visit.device_id)
        state = {"address": stored.address, "key": key, "needsTap": stored.is_renewed}
    return Sent(msgspec.json.encode(state), "application/json", {"cache-control": "no-store"})


async def _renew(visit: Visit) -> Answer:
    """Give a device's subscription a new address, and keep its choices.

    Without a tap this shows no notification, and works only once until the push service has
    accepted one. It never turns notifications on for a device that has them off.
    """
    offered = _subscription_in_form(visit)
    is_tapped = "tapped" in visit.form
    if is_tapped:
        await _send_first(visit, offered)
    elif not await visit.peer.push.is_valid(offered):
        raise ApiError("usage", N_("This form could not be read."))
    stored = visit.peer.push.subscriptions().get(visit.device_id)
    if stored is None or (stored.is_renewed and not is_tapped):
        raise ApiError("refused", N_("Notifications are off in this browser."))
    renewed = replace(
        offered,
        wants_chat=stored.wants_chat,
        shows_text=stored.shows_text,
        is_renewed=not is_tapped,
    )
    _save(visit, renewed)
    return await _send_state(visit)


def _subscription_in_form(visit: Visit) -> Subscription:
    """Return the subscription in a form, with the default choices. Raises ApiError."""
    address = visit.form.get("address", "")
    can_subscribe = visit.device and visit.peer.push.is_available()
    if not can_subscribe or len(address) > ADDRESS_CHARACTERS_MAX:
        raise ApiError("usage", N_("This form could not be read."))
    # Push services ask the sender for a contact, which is made from the site's host name.
    site = urlsplit(visit.origin).hostname or ""
    return Subscription(address, site, visit.words.language, made_by=visit.device_id)


def _with_choices(visit: Visit, subscription: Subscription) -> Subscription:
    return replace(
        subscription,
        language=visit.words.language,
        wants_chat="chat" in visit.form,
        shows_text="text" in visit.form,
    )


def _save(visit: Visit, subscription: Subscription) -> None:
    """Store a subscription, and wake the outlet, which sleeps while no device has one."""
    visit.peer.push.save(visit.device_id, subscription)
    visit.peer.shared(PushOutlet).wake()


submit = by_act({"on": _turn_on, "change": _change, "off": _turn_off})
PAGES = (Page(RENEWAL_PATH, _send_state), Page(RENEWAL_PATH, _renew, "POST"))
