"""Tells somebody who posts or follows from a terminal that their browser hides public posts.

The setting "Public network" hides the public pages of the web app. Commands publish either way, so
without this note a post would seem to be lost.
"""

from contextlib import suppress

from lichen.apps.social.api import HasPublicNetwork
from lichen.sdk import ApiError
from lichen.sdk.cli import Session, _


async def note_if_public_network_is_off(session: Session) -> None:
    """Say where to turn the setting on, if it is off.

    Prints nothing with ``--json``, or if standard error is no terminal: that output is for a
    script.
    """
    if session.out.is_json or not session.out.is_error_tty:
        return
    with suppress(ApiError):  # the message is published, so the command must not fail
        if not await session.ask(HasPublicNetwork()):
            session.out.info(
                _(
                    "Your browser shows no public posts, because the public network is off there. "
                    "To turn it on, choose “Public network” in the web app's Settings."
                )
            )
