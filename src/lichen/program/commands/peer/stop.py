"""``stop``: stop the running peer, and wait until its process has ended."""

import asyncio
from typing import TYPE_CHECKING

from lichen.api.requests.health import Stop
from lichen.cli.command import command
from lichen.cli.exits import Exit
from lichen.cli.session import Session, explaining_silence
from lichen.cli.words import _
from lichen.node.errors import ApiError

if TYPE_CHECKING:
    from lichen.api.client import Client

STOP_S_MAX = 60
"""A peer usually ends within a second, but finishes what it is writing first."""
POLL_S = 0.05


@command(
    "stop",
    examples=("lichen stop", "lichen stop && uv tool upgrade lichen"),
    exits=(Exit.UNREACHABLE, Exit.REFUSED),
)
async def stop_command(session: Session) -> None:
    """Stop the running peer, room or pub, and wait until it has ended.

    It is no error if none is running. A peer that starts at login does so again at the next login.
    """
    was_running = await stop_peer(session)
    if session.home.server_kind is None:
        message = _("The peer has stopped.") if was_running else _("No peer is running here.")
    elif was_running:
        message = _("The server has stopped.")
    elif error := silent_server_error(session):
        raise error
    else:
        message = _("The server is not running.")
    session.out.value({"wasRunning": was_running}, message)


def silent_server_error(session: Session) -> ApiError | None:
    """Return the error for a server that does not answer; None if its folder is not locked.

    Rooms up to version 0.5.0 have no socket for commands.
    """
    from lichen.store.lock import is_locked  # noqa: PLC0415 (slow, and not for --help)

    if not is_locked(session.home.directory):
        return None
    return ApiError(
        Exit.UNREACHABLE.slug,
        _("The server's folder is in use, but the server does not answer."),
        _("It may be starting, or of an older version. If this lasts, end its process."),
    )


async def stop_peer(session: Session) -> bool:
    """Stop the peer and wait for its end; return whether one was running. Raises ApiError."""
    from lichen.api.socket_client import running_peer  # noqa: PLC0415 (slow, and not for --help)
    from lichen.store.lock import is_locked  # noqa: PLC0415
    from lichen.system.processes import is_alive  # noqa: PLC0415

    try:
        async with asyncio.timeout(STOP_S_MAX):
            async with running_peer(session.home) as peer:
                if peer is None:
                    return False
                with explaining_silence(session.out):
                    pid = await _ask(peer, is_pub=session.home.server_kind == "pub")
            while is_alive(pid) or is_locked(session.home.directory):  # noqa: ASYNC110
                await asyncio.sleep(POLL_S)
    except TimeoutError:
        message = _("The peer has not stopped within {seconds} seconds.").format(seconds=STOP_S_MAX)
        hint = _("Try again. If it does not respond, end its process; no message is lost.")
        raise ApiError(Exit.UNREACHABLE.slug, message, hint) from None
    return True


async def _ask(peer: "Client", *, is_pub: bool) -> int:
    """Ask a peer to stop, and return the id of its process."""
    try:
        return (await Stop().call(peer)).pid
    except ApiError as error:
        # An older peer finds no such method, or fails to import the updated modules.
        is_old_peer = error.slug in {Exit.USAGE.slug, Exit.FAILED.slug}
        # Up to version 0.5.0, a pub refuses as if it were part of another program.
        is_old_pub = is_pub and error.slug == Exit.REFUSED.slug
        if not (is_old_peer or is_old_pub):
            raise
        raise ApiError(
            Exit.REFUSED.slug,
            _("The running peer is of an older version, which lacks this command."),
            _("Press Ctrl-C in its terminal, or stop its service.")
            if is_pub
            else _("Press Ctrl-C in its terminal, or restart the computer."),
        ) from error
