"""What the ``lichen git`` commands share: the working copy, its remotes, and warnings.

The *working copy* is the user's own git repository in the current folder, if there is one. It
supplies two defaults: its ``ssb://`` remote for the argument REPO, and its ``git config
lichen.home`` for the *data folder*, which selects the peer. Git reaches the peer through the
program ``git-remote-ssb``, which reads the same setting, so both use one peer.
"""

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
"""The exit codes that the help of every ``lichen git`` command lists."""


before_option = click.option(
    "--before", type=click.IntRange(min=1), metavar="N", help=_("Show the next page.")
)
"""Continues a list below a position in the peer's log, which the previous page has printed."""


def command(
    name: str, *, examples: Sequence[str], exits: Sequence[Exit]
) -> Callable[[Callable[..., object]], click.Command]:
    """Return the decorator of a command that finds its data folder as ``git-remote-ssb`` does.

    Unless the user has named a data folder, the command uses that of the working copy.
    """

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
    """Run git in the current folder and return its output; None if it fails.

    Raises ApiError if git is not installed.
    """
    process = subprocess.run([find_git(), *arguments], capture_output=True, check=False)  # noqa: S603 (the user's git)
    return None if process.returncode else process.stdout.decode("utf-8", "replace").strip()


def resolve_repo(argument: str | None) -> str:
    """Return what to send to the peer for the argument REPO. Raises ApiError.

    The name of an ``ssb://`` remote becomes its URL. Any other text is returned for the peer to
    resolve: a URL, an id or its beginning, or a name. Without one, a remote is chosen.
    """
    # Lines of "remote.NAME.url URL". Git fails if there are none.
    output = local_git("config", "--get-regexp", r"^remote\..*\.url$", "^ssb:") or ""
    rows = (line.partition(" ") for line in output.splitlines())
    remotes = {key.removeprefix("remote.").removesuffix(".url"): url for key, _space, url in rows}
    if argument:
        return remotes.get(argument, argument)
    # The remote is ``origin`` in a clone, and ``ssb`` where ``lichen git create`` has added it.
    for name in ("origin", "ssb", *remotes):
        if name in remotes:
            return remotes[name]
    raise usage_error(
        _("This folder has no ssb:// remote."),
        _("Name a repository from lichen git list, or make one with lichen git create."),
    )


def split_repo(arguments: Sequence[str]) -> tuple[str, str]:
    """Return the resolved REPO and the NAME of the arguments ``[REPO] NAME``. Raises ApiError.

    A command takes both as one list, because the optional one comes first.
    """
    *repo, name = arguments
    if len(repo) > 1:
        raise usage_error(_("Put a name with spaces in quotes."))
    return resolve_repo("".join(repo)), name


async def resolve_feeds(client: "Client", texts: Iterable[str], kind: str = FEED) -> list[FeedId]:
    """Resolve names, ids or id prefixes of people. Raises ApiError.

    With the ``kind`` ``PERSON``, the name of somebody who has moved to a new identity means their
    new key. Use that to choose readers or give a role.
    """
    return [FeedId(await resolve_id(client, text, kind)) for text in texts]


def print_phrases(session: Session, phrases: list[JsonValue], *, is_urgent: bool = False) -> None:
    """Print the warnings or notes of a result on standard error, in the user's language.

    The peer sends them as *phrases*: texts in a JSON form that is not yet translated. With
    ``--json`` nothing is printed, but each is replaced in the list by its translation, so call this
    before printing the result. Urgent ones are printed even with ``--quiet``.
    """
    show = session.out.warning if is_urgent else session.out.info
    for index, phrase in enumerate(phrases):
        text = WORDS.translate(parse_phrase(phrase) or str(phrase))
        show(text)
        phrases[index] = text
