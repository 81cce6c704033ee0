"""``health``: whether the peer runs and works, for monitors and containers."""

import asyncio

import click

from lichen.api.requests.health import GetHealth, Health
from lichen.cli.command import command
from lichen.cli.exits import Exit
from lichen.cli.notices import warn_if_paused
from lichen.cli.session import Session, warn_if_retired
from lichen.cli.words import WORDS, _

ANSWER_S_MAX = 20
"""A peer that is silent for this long counts as hung. Docker's own timeout is 30 seconds."""
_EXITS = {"ok": Exit.DONE, "indexing": Exit.PARTLY_DONE, "unreachable": Exit.UNREACHABLE}


@command(
    "health",
    examples=("lichen health", "until lichen health --ready; do sleep 5; done"),
    exits=(Exit.PARTLY_DONE, Exit.UNREACHABLE),
)
@click.option("--ready", is_flag=True, help=_("Also require that the views are complete."))
async def health_command(session: Session, ready: bool) -> int:
    """Print the state of the running peer: ok, failing, paused, indexing or unreachable.

    The exit code is 0 only for ok. Paused: the data folder is a copy, or your feed is forked. For
    causes and remedies, run lichen doctor.
    """
    health = await _ask(session, ready=ready, warns=True) or Health("unreachable")
    session.out.value(health, health.status)
    warn_if_paused(session.out, health.paused)
    warn_if_retired(session.out, session.home)
    for each in health.hosting or ():
        session.out.warning(" ".join(each.error.translate(WORDS)).strip())
    return _EXITS.get(health.status, Exit.FAILED)


async def is_peer_reachable(session: Session) -> bool:
    """Return whether a running peer answers, without opening the data folder."""
    return await _ask(session, ready=False) is not None


async def _ask(session: Session, *, ready: bool, warns: bool = False) -> Health | None:
    from lichen.api.socket_client import running_peer  # noqa: PLC0415 (slow, and not for --help)

    try:
        async with (
            asyncio.timeout(ANSWER_S_MAX),
            running_peer(session.home) as peer,
            session.checking(peer if warns else None),
        ):
            return await GetHealth(ready=ready).call(peer) if peer else None
    except TimeoutError:
        return None
