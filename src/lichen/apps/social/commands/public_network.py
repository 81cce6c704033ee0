"""Tells somebody who publishes from a terminal that their browser will not show it."""

from contextlib import suppress

from lichen.apps.social.api import HasPublicNetwork
from lichen.sdk import ApiError
from lichen.sdk.cli import Session, _


async def note_if_public_network_is_off(session: Session) -> None:
    """Name the switch, unless the output is for a script."""
    if session.out.is_json or not session.out.is_error_tty:
        return
    with suppress(ApiError):  # a running peer of an earlier release lacks the method
        if not await session.ask(HasPublicNetwork()):
            session.out.info(
                _(
                    "Your browser shows no public posts, because the public network is off there. "
                    "To turn it on, choose “Public network” in the web app's Settings."
                )
            )
