"""``token``: create, list and revoke tokens for the HTTP interface.

A *token* is a secret with which a script reads pages as JSON or calls methods, and its *scopes* say
what it allows. The peer stores only a digest of the secret, so it cannot be shown twice. The
commands send the requests of ``api.py``; the peer checks names and scopes. Their docstrings are
their translated help.
"""

import click

from lichen.cli.command import DATA_EXITS, command, command_group
from lichen.cli.exits import Exit
from lichen.cli.ids import Names
from lichen.cli.rows import print_rows
from lichen.cli.session import Session
from lichen.cli.since import Since, since_option
from lichen.cli.words import WORDS, _
from lichen.features.tokens import api
from lichen.node.times import span_s


def _parse_lifetime(text: str) -> float | None:
    """Return the seconds of a duration such as ``30d``; None for ``never``."""
    seconds = span_s(text.strip())
    if seconds is None and text.lower() != "never":
        message = _("{value} is not a time. Examples: {examples}")
        raise click.BadParameter(message.format(value=text, examples="12h, 30d, 6mo, 1y, never"))
    return seconds


@command(
    "create",
    examples=(
        "lichen token create reader",
        "lichen token create weather --scope publish:post --expires 30d",
        "lichen token create bot --scope call:messagesByType --scope call:social.post",
    ),
)
@click.argument("name")
@click.option(
    "--scope",
    "scopes",
    multiple=True,
    metavar="SCOPE",
    help=_(
        "read (the default), read-private, publish, publish:TYPE, call:METHOD or admin; can be "
        "repeated."
    ),
)
@click.option(
    "--expires",
    type=_parse_lifetime,
    metavar="TIME",
    help=_("How long the token is valid, such as 30d; default: until it is revoked."),
)
async def create_command(
    session: Session, name: str, scopes: tuple[str, ...], expires: float | None
) -> None:
    """Create a token and print it, once.

    The scope call:METHOD allows one of these methods: social.post, messagesByType, git.list,
    git.issues.list, git.issues.read, git.pulls.diff, git.issues.comment. Add read-private for
    private results. The scope admin can export your secret key.
    """
    # ``--scope a,b`` means the same as ``--scope a --scope b``.
    single_scopes = tuple(scope for option in scopes for scope in option.split(","))
    created = await session.ask(api.CreateToken(name, single_scopes, expires))
    # Without ``--json``, standard output has only the secret, so that a script can capture it.
    session.out.value(created, created.token)
    session.out.info(_("Copy the token now. It is not shown again."))


@command("list", examples=("lichen token list",))
@since_option
async def list_command(session: Session, since: Since) -> None:
    """List the tokens with their scopes."""
    await print_rows(
        session,
        api.ListTokens(),
        header=(_("Name"), _("Scopes"), _("Valid until")),
        cells=_cells,
        empty=since.if_empty(_("No tokens. Create one: lichen token create NAME")),
        is_shown=lambda token: since.includes(token.created_at * 1000),
    )


def _cells(token: api.TokenRow, _names: Names) -> tuple[str, str, str]:
    """Return a token's row. A dash stands for a token that never expires."""
    until = WORDS.moment(token.expires_at) if token.expires_at else "-"
    return token.name, ", ".join(token.scopes), _("Expired") if token.is_expired else until


@command("remove", examples=("lichen token remove weather",), exits=(*DATA_EXITS, Exit.NOT_FOUND))
@click.argument("name")
async def remove_command(session: Session, name: str) -> None:
    """Revoke a token."""
    revoked = await session.ask(api.RevokeToken(name))
    session.out.value(revoked, _("The token no longer works."))


token_command = command_group(
    "token",
    _("Tokens for scripts that use HTTP."),
    create_command,
    list_command,
    remove_command,
    default="list",
    synonyms={"delete": "remove"},
)
