"""``token``: create, list and revoke tokens for the HTTP interface."""

import click

from lichen.cli.command import DATA_EXITS, command, command_group
from lichen.cli.exits import Exit
from lichen.cli.session import Session, list_member, member, number_member, text_member
from lichen.cli.since import Since, since_option
from lichen.cli.words import WORDS, _
from lichen.feed.canonical import JsonValue
from lichen.node.times import span_s


def _parse_lifetime(text: str) -> float | None:
    seconds = span_s(text.strip())
    if seconds is None and text.lower() != "never":
        words = _("{value} is not a time. Examples: {examples}")
        raise click.BadParameter(words.format(value=text, examples="12h, 30d, 6mo, 1y, never"))
    return seconds


@command(
    "create",
    examples=(
        "lichen token create reader",
        "lichen token create weather --scope publish:post --expires 30d",
    ),
)
@click.argument("name")
@click.option(
    "--scope",
    "scopes",
    multiple=True,
    metavar="SCOPE",
    help=_("read (the default), read-private, publish, publish:TYPE or admin; can be repeated."),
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
    """Create a token and print it, once."""
    listed: list[JsonValue] = [scope for each in scopes for scope in each.split(",")]
    made = await session.call(
        "lichen.createToken", {"name": name, "scopes": listed, "seconds": expires}
    )
    session.out.value(made, text_member(made, "token"))
    session.out.info(_("Copy the token now. It is not shown again."))


@command("list", examples=("lichen token list",))
@since_option
async def list_command(session: Session, since: Since) -> None:
    """List the tokens with their scopes."""
    found = list_member(await session.call("lichen.tokens"))
    tokens = [each for each in found if since.includes(number_member(each, "createdAt") * 1000)]
    if session.out.is_json:
        for token in tokens:
            session.out.line_of_json(token)
    elif tokens:
        session.out.table((_("Name"), _("Scopes"), _("Valid until")), [*map(_row, tokens)])
    else:
        session.out.info(since.if_empty(_("No tokens. Create one: lichen token create NAME")))


def _row(token: JsonValue) -> tuple[str, str, str]:
    expires_s = number_member(token, "expiresAt")
    until = WORDS.moment(expires_s) if expires_s else "-"
    scopes = ", ".join(map(str, list_member(token, "scopes")))
    return text_member(token, "name"), scopes, _("Expired") if member(token, "isExpired") else until


@command("revoke", examples=("lichen token revoke weather",), exits=(*DATA_EXITS, Exit.NOT_FOUND))
@click.argument("name")
async def revoke_command(session: Session, name: str) -> None:
    """Revoke a token."""
    revoked = await session.call("lichen.revokeToken", {"name": name})
    session.out.value(revoked, _("The token no longer works."))


token_command = command_group(
    "token", _("Tokens for scripts that use HTTP."), create_command, list_command, revoke_command
)
