"""The page for starting Lichen without a terminal: at login, and from the applications menu."""

import asyncio

from lichen.appkit.forms import shown_form
from lichen.sdk import ApiError
from lichen.sdk.web import Answer, Moved, Visit

PATH = "/welcome/start"


async def show_autostart(visit: Visit, error: ApiError | None) -> Answer:
    """Show both switches. Raises ApiError on a phone."""
    autostart = visit.peer.autostart
    if autostart:
        autostart.require_desktop()
    data = {
        "autostart": await asyncio.to_thread(autostart.state) if autostart else None,
        "is_in_menu": await asyncio.to_thread(autostart.is_in_menu) if autostart else None,
    }
    return shown_form(visit, "social/autostart.html", data, error)


async def set_autostart(visit: Visit) -> Answer:
    """Install or remove the service or the menu entry. Raises ApiError."""
    switch = "menu" if "menu" in visit.form else "start"
    if autostart := visit.peer.autostart:
        turn = autostart.turn_menu if switch == "menu" else autostart.turn
        async with visit.peer.lock("autostart"):
            await asyncio.to_thread(turn, visit.form.get(switch) == "on")
    return Moved(PATH)
