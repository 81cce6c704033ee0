"""Helpers for the git commands: the working copy, its remotes, and warnings."""

import subprocess
from collections.abc import Iterable
from typing import TYPE_CHECKING

import click

from lichen.apps.git.process import find_git
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.sdk.cli import DATA_EXITS, FEED, WORDS, Exit, Session, _, resolve_id, usage_error
from lichen.words import parse_phrase

if TYPE_CHECKING:
    from lichen.sdk.cli import Client

EXITS = (*DATA_EXITS, Exit.NOT_FOUND, Exit.INVALID, Exit.UNREACHABLE, Exit.NOT_INSTALLED)


before_option = click.option(
    "--before", type=click.IntRange(min=1), metavar="N", help=_("Show the next page.")
)


def local_git(*arguments: str) -> str | None:
    """Run git in the current folder and return its output; None if it fails."""
    done = subprocess.run([find_git(), *arguments], capture_output=True, check=False)  # noqa: S603 (the user's git)
    return None if done.returncode else done.stdout.decode("utf-8", "replace").strip()


def resolve_repo(given: str | None) -> str:
    """Resolve the argument REPO, which may name a remote or be absent. Raises ApiError."""
    output = local_git("config", "--get-regexp", r"^remote\..*\.url$", "^ssb:") or ""
    rows = (line.partition(" ") for line in output.splitlines())
    remotes = {key.removeprefix("remote.").removesuffix(".url"): url for key, _space, url in rows}
    if given:
        return remotes.get(given, given)
    for name in ("origin", "ssb", *remotes):
        if name in remotes:
            return remotes[name]
    raise usage_error(
        _("This folder has no ssb:// remote."),
        _("Name a repository from lichen git list, or make one with lichen git create."),
    )


async def resolve_feeds(client: "Client", texts: Iterable[str], kind: str = FEED) -> list[FeedId]:
    """Resolve names, ids or id prefixes of people. Raises ApiError."""
    return [FeedId(await resolve_id(client, each, kind)) for each in texts]


def print_phrases(session: Session, phrases: list[JsonValue]) -> None:
    """Print the phrases of a result, and translate them in place for ``--json``."""
    for index, phrase in enumerate(phrases):
        text = WORDS.translate(parse_phrase(phrase) or str(phrase))
        session.out.info(text)
        phrases[index] = text
