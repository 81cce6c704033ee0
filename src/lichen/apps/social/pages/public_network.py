"""The page that turns the public network on and off, and lists the settings that need it."""

from lichen.appkit.forms import shown_form
from lichen.apps.social.holds import wait_of
from lichen.sdk import ApiError
from lichen.sdk.web import Answer, Moved, Visit
from lichen.words import N_

PATH = "/settings/public-network"


async def show_switch(visit: Visit, error: ApiError | None) -> Answer:
    """Explain the setting, and offer to change it."""
    data = {"is_on": visit.has_public_network, "wait_s": wait_of(visit.peer)}
    return shown_form(visit, "social/public_network.html", data, error)


async def switch(visit: Visit) -> Answer:
    """Turn the public network on or off. That publishes nothing readable."""
    wanted = visit.form.get("on")
    if wanted not in {"yes", "no"}:
        raise ApiError("usage", N_("This form could not be read."))
    await visit.peer.public_network.switch(is_on=wanted == "yes")
    return Moved("/")
