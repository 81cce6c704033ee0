"""Commands that find, list and configure connections to other peers."""

import click

from lichen.cli import ids
from lichen.cli.command import OPENS_DATA, command
from lichen.cli.commands.rows import list_rows
from lichen.cli.exits import Exit
from lichen.cli.ids import Names
from lichen.cli.rendering import failure_words
from lichen.cli.session import Session, list_member, member, number_member, text_member
from lichen.cli.settings import LAN_MODES
from lichen.cli.words import _, ngettext
from lichen.feed.canonical import JsonValue

_MODE_WORDS = {
    "announce": _("You can see peers on the local network, and they can see you."),
    "listen": _(
        "You can see peers on the local network, but they cannot see you. To be visible: "
        "lichen lan on"
    ),
    "off": _("Local discovery is off. To find peers nearby: lichen lan quiet"),
}


@command("nearby", examples=("lichen nearby", "lichen nearby --json | jq -r .address"))
async def nearby_command(session: Session) -> None:
    """List peers on the local network that are not connected. With --json, one per line.

    Peers you follow are connected automatically; you decide about the others. "Signed" means that
    the peer itself announced the address; otherwise, anybody could have done so.
    """

    def row(each: JsonValue, names: Names) -> list[str]:
        return [
            names.name(text_member(each, "peer")),
            _("yes") if member(each, "is_verified") else _("no"),
            _seconds_ago(number_member(each, "seen_s_ago")),
            text_member(each, "address"),
        ]

    header = [_("PEER"), _("SIGNED"), _("SEEN"), _("ADDRESS")]
    empty = _("No peers found nearby.") + " " + _("Next: {command}").format(command="lichen lan")
    if await list_rows(
        session, "lichen.nearby", header=header, row=row, empty=empty, needs_peer=True
    ):
        session.out.words(_("Next: {command}").format(command="lichen connect ADDRESS"))


def _seconds_ago(seconds: float) -> str:
    return ngettext("{n} second ago", "{n} seconds ago", int(seconds)).format(n=int(seconds))


@command("lan", examples=("lichen lan", "lichen lan on", "lichen lan quiet", "lichen lan off"))
@click.argument(
    "mode", metavar="[on|quiet|off]", type=click.Choice(list(LAN_MODES)), required=False
)
async def lan_command(session: Session, mode: str | None) -> None:
    """Show or set discovery on the local network; the setting is saved.

    on: find peers there and let them find you. quiet: find them but stay hidden (the default). off:
    neither.
    """
    async with session.client() as client:
        answer = await client.call("lichen.lan", *([] if mode is None else [LAN_MODES[mode]]))
    session.reconfigure("lan", mode)
    session.out.value(answer, str(_MODE_WORDS.get(text_member(answer, "mode"), "")))
    if not client.is_live:
        session.out.words(_("No peer is running here; this takes effect at the next start."))
    for problem in list_member(answer, "problems"):
        session.out.warning(str(problem))


@command("addresses", examples=("lichen addresses", "lichen addresses --json | jq -r .address"))
async def addresses_command(session: Session) -> None:
    """List the known addresses of peers and their state. With --json, one per line."""

    def row(each: JsonValue, names: Names) -> list[str]:
        name = names.name(text_member(each, "peer"))
        return [name, text_member(each, "source"), _state_words(each), text_member(each, "address")]

    header = [_("PEER"), _("SOURCE"), _("STATE"), _("ADDRESS")]
    empty = _("No known addresses. Next: {command}").format(command="lichen connect ADDRESS")
    await list_rows(session, "conn.addresses", header=header, row=row, empty=empty)


def _state_words(address: JsonValue) -> str:
    why = failure_words(text_member(address, "last_error"))
    due_s = member(address, "next_in_s")
    if member(address, "is_dialling"):
        state = _("connecting")
    elif isinstance(due_s, int | float):
        state = _("next attempt in {seconds} s").format(seconds=int(due_s))
    else:
        state = _("not retried") if why else _("good")
    return f"{state}: {why}" if why else state


@command(
    "disconnect",
    examples=("lichen disconnect @8UlX9W", "lichen disconnect @anna"),
    exits=(*OPENS_DATA, Exit.NOT_FOUND),
)
@click.argument("peer", metavar="ID")
async def disconnect_command(session: Session, peer: str) -> None:
    """Disconnect from a peer.

    Your peer does not reconnect to it until you run lichen connect or restart your peer. The other
    peer can still connect to you; to prevent that for good, block it.
    """
    async with session.client() as client:
        feed = await ids.resolve(client, peer, ids.FEED)
        answer = await client.call("conn.disconnect", feed)
    session.out.value(answer, text_member(answer, "peer"))


@command(
    "forget",
    examples=(
        "lichen forget 'net:192.168.1.7:8008~shs:izoMgEFmjBZ0VJkaRQ3nSBYYUv5wdBpuUFdVPTgRDaI='",
    ),
    exits=(*OPENS_DATA, Exit.NOT_FOUND),
)
@click.argument("address")
async def forget_command(session: Session, address: str) -> None:
    """Remove an address from the address book. An open connection to it stays open."""
    answer = await session.call("conn.forget", address)
    session.out.value(answer, text_member(answer, "address"))
