"""``identity import`` and ``allow-publishing``: a key that has been used elsewhere.

A feed forks for good if two programs publish with its key, or if one has lost messages that it
published. So an imported key cannot publish until other peers have been asked for its feed, or
until the user types a confirmation that no newer message exists.
"""

import shlex
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

import click

from lichen.cli.command import DATA_EXITS, command, command_group, usage_error
from lichen.cli.commands.recovery import backups, move
from lichen.cli.commands.recovery import words as recovery_words
from lichen.cli.exits import Exit
from lichen.cli.notices import pause_words
from lichen.cli.session import Session, member, number_member, text_member
from lichen.cli.words import WORDS, _
from lichen.feed.message import FeedId
from lichen.node.errors import ApiError, cannot_read, no_file

if TYPE_CHECKING:
    from lichen.feed.identity import Identity

OVERRIDE_WORDS = _("this key publishes only here and I have its newest message")
SECRET_BYTES_MAX = 64 * 1024


@command(
    "import",
    examples=("lichen identity import ~/.ssb/secret",),
    exits=(*DATA_EXITS, Exit.WRONG_KEY),
)
@click.argument("secret_file", metavar="SECRETFILE", type=click.Path(path_type=Path))
async def import_command(session: Session, secret_file: Path) -> None:
    """Import the identity from an existing Secure Scuttlebutt secret file.

    The file is only read, never changed. First, stop the program that used it for good: two
    programs publishing with one secret key destroy its feed. Publishing waits until at least two
    peers have been asked what this id has published before. An identity that was created here and
    has published nothing is replaced; the messages stay.
    """
    identity, secret = read_secret(secret_file), session.home.secret
    is_guarded = await take_identity(session, identity)
    is_exposed = warn_if_exposed(session, secret_file)
    session.out.value(
        {
            "id": identity.id,
            "secret": str(secret),
            "isGuarded": is_guarded,
            "isExposed": is_exposed,
        },
        identity.id,
    )
    session.out.info(_("Imported into {path}.").format(path=secret))
    if is_guarded:
        session.out.info(_("Publishing waits until two peers have been asked for this feed."))
    session.out.info(_("Next: lichen start, then lichen connect ADDRESS"))


async def take_identity(session: Session, identity: "Identity") -> bool:
    """Install an identity in the data directory, and return whether publishing must wait."""
    from lichen.node.home import make_private_directory, write_secret  # noqa: PLC0415 (slow)

    secret = session.home.secret
    unused = await _set_aside(session) if secret.exists() else None
    make_private_directory(session.home.directory)
    write_secret(session.home, identity)
    try:
        status = await session.call("status")
    except ApiError:
        secret.unlink()
        if unused is not None:
            unused.replace(secret)
        raise
    return bool(member(status, "isGuarded"))


async def _set_aside(session: Session) -> Path:
    """Move the current secret aside if it has published nothing, and return its new path."""
    from lichen.node.home import set_identity_aside  # noqa: PLC0415 (slow, and not for --help)

    status = await session.call("status")
    own = text_member(status, "id")
    # While publishing waits, it is unknown whether this identity has published elsewhere.
    if number_member(status, "ownSequence") or member(status, "isGuarded"):
        raise ApiError(
            Exit.REFUSED.slug,
            _("An identity already exists in {path}.").format(path=session.home.secret),
            _("Use another folder with --home for a second one."),
        )
    if member(status, "isRunning"):
        raise ApiError(
            Exit.REFUSED.slug,
            _("A peer is running here as {id}, which has published nothing.").format(id=own),
            _("Stop it, and run this command again: the imported identity will replace it."),
        )
    return set_identity_aside(session.home, FeedId(own))


identity_command = command_group(
    "identity",
    _("Keep your identity safe, get it back, or move to a new one."),
    *recovery_words.COMMANDS,
    import_command,
    *backups.COMMANDS,
    *move.COMMANDS,
)


@command(
    "allow-publishing",
    examples=(
        f'lichen allow-publishing "{OVERRIDE_WORDS}"',
        'lichen allow-publishing "this is the only copy"',
        'lichen allow-publishing "continue this branch"',
    ),
)
@click.argument("words", required=False, default="")
async def allow_publishing_command(session: Session, words: str) -> None:
    """Allow publishing while it waits or is paused.

    If a newer message of yours exists somewhere, the next one you publish splits your feed for
    good: others keep one half and reject the other. Confirm by typing a sentence from the examples:
    the first if too few peers were asked for your feed, the second if the data folder is a copy,
    the third to go on with this version of a feed that is already forked.
    """
    from lichen.api.pause import SENTENCES, method_for  # noqa: PLC0415 (slow, and not for --help)

    method = method_for(words, WORDS)
    async with session.client() as client:
        if method is not None:
            await client.call(method, words)
        status = await client.call("status")
    reason, is_guarded = text_member(status, "paused", "reason"), member(status, "isGuarded")
    if method is not None and not reason and not is_guarded:
        session.out.value({"isGuarded": False}, _("Publishing is allowed."))
        return
    sentence = WORDS.translate(SENTENCES[reason or "guard"])
    again = shlex.join(["lichen", "allow-publishing", *session.named_home]) + f' "{sentence}"'
    if method is None:
        raise usage_error(_("To confirm, type exactly: {words}").format(words=sentence), again)
    waiting = _("Publishing waits until two peers have been asked for this feed.")
    raise ApiError(Exit.REFUSED.slug, *(pause_words(status) or (waiting, again)))


def warn_if_exposed(session: Session, secret: Path) -> bool:
    """Warn if other users can read an imported secret file, and return whether they can."""
    with suppress(OSError):
        if secret.stat().st_mode & 0o044:
            session.out.warning(_("{path} can be read by other users.").format(path=secret))
            session.out.warning(
                _("Whoever reads it can write in your name. Keep it where only you can reach it.")
            )
            return True
    return False


def read_secret(path: Path) -> "Identity":
    """Read the secret file of another program. Raises ApiError."""
    from lichen.feed.identity import SecretError, parse_secret_file  # noqa: PLC0415 (slow)

    hint = _("Specify the path of the file named secret of the other program.")
    try:
        with path.open("rb") as file:
            data = file.read(SECRET_BYTES_MAX + 1)
    except FileNotFoundError as error:
        raise no_file(path, hint) from error
    except OSError as error:
        raise cannot_read(path, error, _("Specify a file that you can read.")) from error
    try:
        return parse_secret_file(data[:SECRET_BYTES_MAX])
    except SecretError as error:
        words = _("{path} is not a secret file: {words}").format(path=path, words=error)
        raise ApiError(Exit.WRONG_KEY.slug, words, hint) from error
