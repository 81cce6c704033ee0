"""Why a running peer lacks a method: it is not the installed version, or it is a server."""

from lichen.api.requests.health import GetHealth
from lichen.api.socket_client import SocketClient, is_running
from lichen.node.errors import ApiError, is_missing_method
from lichen.node.runtime.home import Home, NotForServer, not_for_room
from lichen.node.runtime.installation import RESTART, replaced_error
from lichen.version import __version__
from lichen.words import N_

_RESTART_BY_HAND = N_(
    "Restart it: press Ctrl-C in its terminal, and start Lichen again. For a service: lichen "
    "service install"
)
_RESTART_SERVER = N_(
    "Restart it: restart its service, or press Ctrl-C in its terminal and start it again."
)
"""``lichen service`` is only for a peer."""


async def find_outdated(peer: SocketClient, home: Home) -> ApiError | None:
    """Return why a peer needs a restart, or None if it does not.

    Raises ApiError if it can no longer answer at all. ``lichen.health`` is in the first table of
    methods; looking up a new method would make an old peer import all that replaced its files.
    """
    try:
        health = await GetHealth(version=True).call(peer)
    except ApiError as error:
        if not peer.link.is_open and await is_running(home):  # it cannot import its methods
            message = N_("Lichen is running but does not answer. This can happen after an update.")
            raise ApiError(error.slug, message, _restart_hint(home, has_stop=False)) from error
        return None  # the command's own call reports it
    if health.version and health.version != __version__:
        return _other_version(home, health.version)
    if not health.is_replaced:
        return None
    return ApiError("failed", replaced_error().message, _restart_hint(home, has_stop=True))


def _other_version(home: Home, running: str) -> ApiError:
    message = N_(
        "Lichen {running} is running, but Lichen {installed} is installed.",
        running=running,
        installed=__version__,
    )
    return ApiError("failed", message, _restart_hint(home, has_stop=True))


def _restart_hint(home: Home, *, has_stop: bool) -> str:
    """Return how to restart what runs in a folder. ``has_stop``: a peer obeys ``lichen stop``."""
    if home.server_kind is not None:
        return _RESTART_SERVER
    return RESTART if has_stop else _RESTART_BY_HAND


def explain(error: ApiError, outdated: ApiError) -> None:
    """Make the restart the remedy of an error that an outdated peer may have caused."""
    if is_missing_method(error):
        error.message = N_("The running Lichen does not have this feature yet.")
    if error.slug == "failed" and error.hint in {"", RESTART}:
        error.hint = outdated.hint


def server_refusal(error: ApiError, home: Home) -> NotForServer | None:
    """Return the error to show if a method is missing because a server answered, else None."""
    if not is_missing_method(error) or home.server_kind is None:
        return None
    if home.server_kind == "room":
        return not_for_room()
    return NotForServer(
        "refused",
        N_("This is the folder of a pub, which does not have this command."),
        N_("For the commands of a pub, see: lichen pub --help"),
    )
