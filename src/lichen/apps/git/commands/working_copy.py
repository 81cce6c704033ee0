"""Helpers for the git commands: the working copy, its remotes, and warnings."""

import subprocess
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from functools import wraps
from typing import TYPE_CHECKING

import click

from lichen.apps.git.process import find_git
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.sdk import ApiError, cli
from lichen.sdk.cli import DATA_EXITS, FEED, WORDS, Exit, Session, _, resolve_id, usage_error
from lichen.words import parse_phrase

if TYPE_CHECKING:
    from lichen.sdk.cli import Client

EXITS = (*DATA_EXITS, Exit.NOT_FOUND, Exit.INVALID, Exit.UNREACHABLE, Exit.NOT_INSTALLED)


before_option = click.option(
    "--before", type=click.IntRange(min=1), metavar="N", help=_("Show the next page.")
)


def command(
    name: str, *, examples: Sequence[str], exits: Sequence[Exit]
) -> Callable[[Callable[..., object]], click.Command]:
    """Return the decorator of a command that finds its data folder as ``git-remote-ssb`` does."""

    def decorate(function: Callable[..., object]) -> click.Command:
        @wraps(function)
        def run(session: Session, **parameters: object) -> object:
            with suppress(ApiError):  # some commands work without git
                if not session.named_home and (home := local_git("config", "lichen.home")):
                    session.choose_home(home)
            return function(session, **parameters)

        return cli.command(name, examples=examples, exits=exits)(run)

    return decorate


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


def split_repo(words: Sequence[str]) -> tuple[str, str]:
    """Resolve the arguments ``[REPO] NAME``. Raises ApiError."""
    *repo, name = words
    if len(repo) > 1:
        raise usage_error(_("Put a name with spaces in quotes."))
    return resolve_repo("".join(repo)), name


async def resolve_feeds(client: "Client", texts: Iterable[str], kind: str = FEED) -> list[FeedId]:
    """Resolve names, ids or id prefixes of people. Raises ApiError."""
    return [FeedId(await resolve_id(client, each, kind)) for each in texts]


def print_phrases(session: Session, phrases: list[JsonValue], *, is_urgent: bool = False) -> None:
    """Print the phrases of a result, and translate them in place for ``--json``.

    Urgent ones are printed even with ``--quiet``.
    """
    show = session.out.warning if is_urgent else session.out.info
    for index, phrase in enumerate(phrases):
        text = WORDS.translate(parse_phrase(phrase) or str(phrase))
        show(text)
        phrases[index] = text
