"""The page that turns the public network on and off, and lists the settings that need it.

The setting is for people who use only private circles. While it is off, pages hide what is public,
and a form asks before it publishes anything unencrypted. See ``node/runtime/public_network.py``.
"""

from lichen.appkit.forms import shown_form
from lichen.apps.social.holds import wait_of
from lichen.sdk import ApiError
from lichen.sdk.web import Answer, Moved, Visit
from lichen.words import N_

PATH = "/settings/public-network"


async def show_switch(visit: Visit, error: ApiError | None) -> Answer:
    """Explain the setting, and offer to change it. ``wait_s`` is the time to undo a post."""
    data = {"is_on": visit.has_public_network, "wait_s": wait_of(visit.peer)}
    return shown_form(visit, "social/public_network.html", data, error)


async def switch(visit: Visit) -> Answer:
    """Turn the public network on or off. That publishes nothing unencrypted."""
    choice = visit.form.get("on")
    if choice not in {"yes", "no"}:
        raise ApiError("usage", N_("This form could not be read."))
    await visit.peer.public_network.switch(is_on=choice == "yes")
    return Moved("/")
