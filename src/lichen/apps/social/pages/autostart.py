"""The page for starting Lichen without a terminal: at login, and from the applications menu.

``peer.autostart`` installs both. It is None unless ``lichen start`` runs the peer; the page then
gets None for both states, and the form changes nothing.
"""

import asyncio

from lichen.appkit.forms import shown_form
from lichen.sdk import ApiError
from lichen.sdk.web import Answer, Moved, Visit

PATH = "/welcome/start"


async def show_autostart(visit: Visit, error: ApiError | None) -> Answer:
    """Show both switches, with the ``error`` of a failed change.

    Raises ApiError if the peer itself runs on a phone, where neither can be installed.
    """
    autostart = visit.peer.autostart
    if autostart:
        autostart.require_desktop()
    data = {
        "autostart": await asyncio.to_thread(autostart.state) if autostart else None,
        "is_in_menu": await asyncio.to_thread(autostart.is_in_menu) if autostart else None,
    }
    return shown_form(visit, "social/autostart.html", data, error)


async def set_autostart(visit: Visit) -> Answer:
    """Turn one switch on or off: the menu entry with the field ``menu``, else the start at login.

    Raises ApiError.
    """
    switch = "menu" if "menu" in visit.form else "start"
    if autostart := visit.peer.autostart:
        turn = autostart.turn_menu if switch == "menu" else autostart.turn
        async with visit.peer.lock("autostart"):
            await asyncio.to_thread(turn, visit.form.get(switch) == "on")
    return Moved(PATH)
