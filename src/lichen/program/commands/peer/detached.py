"""A peer that has no terminal: its start, and the reason if that fails."""

import asyncio
import time
from contextlib import suppress
from pathlib import Path

from lichen.cli import settings
from lichen.cli.exits import Exit
from lichen.cli.session import Session, warn_of_new_identity
from lichen.cli.web_client import has_web_app
from lichen.cli.words import _
from lichen.node.errors import EXIT_CODES, ApiError
from lichen.node.runtime.autostart import job_for
from lichen.system.desktop.session import log_path, start_detached

START_S_MAX = 120
"""Enough for a first start on a slow computer. An upgrade of a large log can take longer."""
WEB_S_MAX = 30
"""A peer that has run for this long without a web app is not going to have one."""
POLL_S = 0.1
REASON_LINES_MAX = 20


def save_given(session: Session) -> None:
    """Write a command's flags and variables to the config file. Raises ApiError."""
    from lichen.cli.config import change_config  # noqa: PLC0415 (not for --help)

    values = {
        name: settings.plain(value) for name, value in session.given().items() if name != "home"
    }
    change_config(session.home.directory, values)


async def start_peer(session: Session) -> None:
    """Start a peer unless one is running, and wait for it and its web app. Raises ApiError.

    If two start at once, the lock of the data folder ends one, and both callers get the other.
    """
    job = job_for(session.home.directory)
    log = log_path(job.name)
    child = None
    earlier = _read(log)
    had_identity = session.home.has_secret
    with suppress(TimeoutError):
        async with asyncio.timeout(START_S_MAX):
            while True:
                code = child and child.poll()
                is_ready = await _is_ready(session)
                if is_ready:
                    if child is not None and not had_identity:
                        warn_of_new_identity(session.out, session.home)
                    return
                if is_ready is None and code is not None:
                    raise _failure(code, _read(log).removeprefix(earlier))
                if is_ready is None and child is None:
                    child = start_detached(job.logging_command)
                await asyncio.sleep(POLL_S)
    hint = _("After an update, this can take a while. Try again in a few minutes.")
    raise ApiError(Exit.UNREACHABLE.slug, _("Lichen is not responding yet."), hint)


async def _is_ready(session: Session) -> bool | None:
    """Return whether the peer has finished starting, or None if none answers."""
    from lichen.api.requests.status import GetStatus  # noqa: PLC0415 (not for --help)
    from lichen.api.socket_client import running_peer  # noqa: PLC0415 (slow, and not for --help)

    wants_web = session.given().get("web", True)
    with suppress(ApiError):  # it has just stopped
        async with running_peer(session.home) as peer:
            if peer is None:
                return None
            if not wants_web or await has_web_app(peer):
                return True
            status = await GetStatus().call(peer)
            return time.time() - status.started_at > WEB_S_MAX
    return None


def _read(log: Path) -> str:
    try:
        return log.read_text("utf-8", "replace")
    except OSError:
        return ""


def _failure(code: int, output: str) -> ApiError:
    """Return the error for a peer that has ended, with what it printed besides log entries."""
    lines = dict.fromkeys(line for line in output.splitlines() if not line.startswith("timestamp="))
    slug = next(
        (slug for slug, slug_code in EXIT_CODES.items() if slug_code == code), Exit.FAILED.slug
    )
    reason = "\n".join(list(lines)[-REASON_LINES_MAX:])
    silent = _("It ended with exit code {code}. For details, run: lichen start").format(code=code)
    return ApiError(slug, _("Lichen could not start."), reason or silent)
