"""``git sync``, ``star``, ``forget`` and ``quota``."""

from typing import Any

import click

from lichen.apps.git.commands.shared import EXITS, repo_meant, tell
from lichen.cli.command import command
from lichen.cli.exits import Exit
from lichen.cli.ids import FEED, Names, resolve_id
from lichen.cli.session import Session
from lichen.cli.words import WORDS, _
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError


@command("sync", examples=("lichen git sync --replicas 2",), exits=(*EXITS, Exit.PARTLY_DONE))
@click.argument("repo", required=False)
@click.option(
    "--replicas",
    type=click.IntRange(min=0),
    default=0,
    metavar="N",
    help=_("Wait until so many other peers have a copy."),
)
@click.option(
    "--from",
    "authors",
    metavar="WHO",
    multiple=True,
    help=_("Also fetch all that this person pushed."),
)
@click.option(
    "--timeout",
    type=click.FloatRange(min=0),
    default=60,
    show_default=True,
    metavar="SECONDS",
    help=_("How long to wait for the next pack, and for copies."),
)
async def sync_command(
    session: Session,
    repo: str | None,
    replicas: int,
    authors: tuple[str, ...],
    timeout: float,  # noqa: ASYNC109 (an option)
) -> Exit:
    """Keep a repository, fetch its missing packs, and ask connected peers who has a copy."""
    asked: dict[str, JsonValue] = {"repo": repo_meant(repo), "replicas": replicas, "wait": timeout}
    async with session.client() as client:
        if replicas and not client.is_live:
            raise ApiError("unreachable", _("Copies need a running peer. Run lichen start."))
        asked["authors"] = [await resolve_id(client, each, FEED) for each in authors]
        if replicas:
            session.out.info(_("Waiting for other peers to confirm their copies…"))
        state: Any = None
        async for state in client.source("git.sync", asked):
            tell(session, state, "progress")
        names = Names(client)
        await names.learn(state["holders"])
    tell(session, state, "warnings")
    holders = state["holders"]
    words = _("Packs here: {here} of {total}. Other peers with a copy: {count}.").format(
        here=state["packs"] - state["missing"], total=state["packs"], count=len(holders)
    )
    session.out.value(state, "\n  ".join([words, *map(names.name, holders)]))
    if len(holders) < replicas:
        session.out.info(
            _("Too few copies. Connect to more friends, or to a pub that follows you.")
        )
    return Exit.DONE if state["isComplete"] and len(holders) >= replicas else Exit.PARTLY_DONE


@command("star", examples=("lichen git star notes",), exits=EXITS)
@click.argument("repo", required=False)
@click.option("--undo", is_flag=True, help=_("Take the star back."))
async def star_command(session: Session, repo: str | None, undo: bool) -> None:
    """Publish a star for a repository, and keep a copy of it."""
    async with session.client() as client:
        done = await client.call("git.star", {"repo": repo_meant(repo), "starred": not undo})
    session.out.value(done, _("Not starred.") if undo else _("Starred."))


@command("forget", examples=("lichen git forget notes",), exits=EXITS)
@click.argument("repo")
async def forget_command(session: Session, repo: str) -> None:
    """Remove the peer's copy of a cloned repository. Working copies stay."""
    async with session.client() as client:
        done = await client.call("git.forget", {"repo": repo_meant(repo)})
    session.out.value(done, _("Removed. It is kept again after the next fetch."))


@command("quota", examples=("lichen git quota", "lichen git quota 5000"), exits=EXITS)
@click.argument("megabytes", type=click.IntRange(0, 10**7), required=False)
async def quota_command(session: Session, megabytes: int | None) -> None:
    """Show or set how much disk space all repositories may take."""
    async with session.client() as client:
        room: Any = await client.call("git.quota", {"quota": megabytes and megabytes * 10**6})
    sizes = {name: WORDS.size(size) for name, size in room.items()}
    session.out.value(room, _("Repositories take {used} of {quota}.").format(**sizes))


COMMANDS = (sync_command, star_command, forget_command, quota_command)
