"""``health``: whether the peer runs and works, for monitors and containers."""

import asyncio
from contextlib import suppress

import click

from lichen.api.requests.health import GetHealth, Health, Problem
from lichen.cli.command import command
from lichen.cli.exits import Exit
from lichen.cli.notices import BACKLOG, warn_if_paused
from lichen.cli.session import Session, not_running_words, warn_if_retired
from lichen.cli.words import WORDS, _
from lichen.node.errors import ApiError
from lichen.program.commands.peer.stop import silent_server_error

ANSWER_S_MAX = 20
"""A peer that is silent for this long counts as hung. Docker's own timeout is 30 seconds."""
STANDBYS_S_MAX = 5
"""How long a host may take to list its standbys.

Together with ``ANSWER_S_MAX``, it fits into Docker's timeout.
"""
_EXITS = {"ok": Exit.DONE, "indexing": Exit.PARTLY_DONE, "unreachable": Exit.UNREACHABLE}


@command(
    "health",
    examples=("lichen health", "until lichen health --ready; do sleep 5; done"),
    exits=(Exit.PARTLY_DONE, Exit.UNREACHABLE),
)
@click.option("--ready", is_flag=True, help=_("Also require that the views are complete."))
async def health_command(session: Session, ready: bool) -> int:
    """Print the state of the peer, room or pub: ok, failing, paused, indexing or unreachable.

    The exit code is 0 only for ok. Paused: the data folder is a copy, or your feed is forked. For
    causes and remedies, run lichen doctor.
    """
    has_timed_out = False
    try:
        health = await _ask(session, ready=ready, warns=True) or Health("unreachable")
    except TimeoutError:
        has_timed_out = True
        health = Health("unreachable")
    session.out.value(health, health.status)
    warn_if_paused(session.out, health.paused)
    warn_if_retired(session.out, session.home)
    if has_timed_out:
        session.out.info(_("Lichen has not answered in time. It may be busy, so try again later."))
    elif health.status == "unreachable" and session.home.server_kind is not None:
        error = silent_server_error(session)
        session.out.info(error.words if error else not_running_words(session))
    if health.backlog:
        session.out.info(BACKLOG)
    problems = [health.disk] if isinstance(health.disk, Problem) else []
    for reported_problems in (health.tasks, health.hosting, health.problems):
        problems += reported_problems or ()
    for problem in problems:
        session.out.warning(" ".join(problem.error.translate(WORDS)).strip())
    if isinstance(health.hosting, tuple | list) and not session.out.is_quiet:
        await _print_standbys(session)
    return _EXITS.get(health.status, Exit.FAILED)


async def _print_standbys(session: Session) -> None:
    """Say when the standbys of a host last synced. This never changes the exit code."""
    from lichen.features.hosting.api import GetHosting  # noqa: PLC0415 (only for a host)
    from lichen.features.hosting.standby.wording import last_sync  # noqa: PLC0415

    with suppress(ApiError, TimeoutError):
        async with asyncio.timeout(STANDBYS_S_MAX):
            for standby in (await session.ask(GetHosting())).standbys:
                if sentence := last_sync(standby, WORDS):
                    session.out.info(sentence)


async def is_peer_reachable(session: Session) -> bool:
    """Return whether a running peer answers, without opening the data folder."""
    try:
        return await _ask(session, ready=False) is not None
    except TimeoutError:
        return False


async def _ask(session: Session, *, ready: bool, warns: bool = False) -> Health | None:
    """Return the running peer's health, or None if nobody listens. Raises TimeoutError."""
    from lichen.api.socket_client import running_peer  # noqa: PLC0415 (slow, and not for --help)

    async with (
        asyncio.timeout(ANSWER_S_MAX),
        running_peer(session.home) as peer,
        session.checking(peer if warns else None),
    ):
        return await GetHealth(ready=ready).call(peer) if peer else None
