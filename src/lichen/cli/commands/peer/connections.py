"""Commands that find, list and configure connections to other peers."""

import click

from lichen.cli.command import DATA_EXITS, command
from lichen.cli.commands.rows import list_rows
from lichen.cli.exits import Exit
from lichen.cli.ids import FEED, Names, resolve_id
from lichen.cli.members import count_member, list_member, member, number_member, text_member
from lichen.cli.output import Output
from lichen.cli.rendering import describe_failure
from lichen.cli.session import Session
from lichen.cli.settings import LAN_MODES
from lichen.cli.terminal import safe_line
from lichen.cli.words import WORDS, _, ngettext
from lichen.feed.canonical import JsonValue
from lichen.words import parse_phrase

_MODE_WORDS = {
    "announce": _("You can see peers on the local network, and they can see you."),
    "listen": _(
        "You can see peers on the local network, but they cannot see you. To be visible: "
        "lichen lan on"
    ),
    "off": _("Local discovery is off. To find peers nearby: lichen lan quiet"),
}


@command(
    "peers", examples=("lichen peers", "lichen peers --why", "lichen peers --json | jq -r .peer")
)
@click.option(
    "--why", is_flag=True, help=_("Explain each connection, and why other peers are not connected.")
)
async def peers_command(session: Session, *, why: bool = False) -> None:
    """List the connected peers. With --json, one per line."""
    if why:
        await _explain_peers(session)
        return

    def row(peer: JsonValue, names: Names) -> list[str]:
        return [
            names.name(text_member(peer, "peer")),
            _("outgoing") if member(peer, "is_client") else _("incoming"),
            count_member(peer, "messages_received"),
            count_member(peer, "messages_sent"),
            text_member(peer, "address"),
        ]

    header = [_("PEER"), _("DIRECTION"), _("RECEIVED"), _("SENT"), _("ADDRESS")]
    next_step = _("Next: {command}").format(command="lichen connect ADDRESS")
    empty = _("No connected peers.") + " " + next_step
    await list_rows(session, "conn.peers", header=header, row=row, empty=empty, needs_peer=True)


@command(
    "connect",
    examples=(
        "lichen connect 'net:192.168.1.7:8008~shs:izoMgEFmjBZ0VJkaRQ3nSBYYUv5wdBpuUFdVPTgRDaI='",
        "lichen connect 192.168.1.7:8008:@izoMgEFmjBZ0VJkaRQ3nSBYYUv5wdBpuUFdVPTgRDaI=.ed25519",
    ),
    exits=(*DATA_EXITS, Exit.UNREACHABLE),
)
@click.argument("address")
async def connect_command(session: Session, address: str) -> None:
    """Connect to a peer now, and reconnect whenever the connection is lost.

    The address is the one that the other peer prints: host, port and id. You exchange the messages
    of people whom you, or people you follow, follow.
    """
    answer = await session.call("conn.connect", address)
    peer = text_member(answer, "peer")
    session.out.value(answer, peer)
    session.out.info(_("Connected. Next: lichen follow {peer}").format(peer=peer))


@command(
    "trust",
    examples=("lichen trust @8UlX9W", "lichen trust @anna"),
    exits=(*DATA_EXITS, Exit.NOT_FOUND),
)
@click.argument("who", metavar="ID")
async def trust_command(session: Session, who: str) -> None:
    """Trust a peer again that once sent messages with invalid signatures.

    Since then, everything it sends is fully checked before it is shown. Once the problem there is
    fixed, this only costs time. lichen doctor lists the distrusted peers.
    """
    async with session.client() as client:
        peer = await resolve_id(client, who, FEED)
        answer = await client.call("lichen.trust", peer)
    session.out.value(answer, text_member(answer, "peer"))
    session.out.info(_("The peer is trusted again."))


@command("hops", examples=("lichen hops", "lichen hops 3"))
@click.argument("number", metavar="[N]", type=click.IntRange(0, 8), required=False)
async def hops_command(session: Session, number: int | None) -> None:
    """Show or set how far other people's feeds are fetched.

    0: only your own; 1: those you follow; 2: also those whom they follow; and so on.
    """
    answer = await session.call("lichen.setHops", *([] if number is None else [number]))
    session.reconfigure("hops", number)
    session.out.value({"hops": answer}, str(answer))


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
        session.out.info(_("Next: {command}").format(command="lichen connect ADDRESS"))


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
        session.out.info(_("No peer is running here; this takes effect at the next start."))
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
    why = describe_failure(text_member(address, "last_error"))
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
    exits=(*DATA_EXITS, Exit.NOT_FOUND),
)
@click.argument("peer", metavar="ID")
async def disconnect_command(session: Session, peer: str) -> None:
    """Disconnect from a peer.

    Your peer does not reconnect to it until you run lichen connect or restart your peer. The other
    peer can still connect to you; to prevent that for good, block it.
    """
    async with session.client() as client:
        feed = await resolve_id(client, peer, FEED)
        answer = await client.call("conn.disconnect", feed)
    session.out.value(answer, text_member(answer, "peer"))


@command(
    "forget",
    examples=(
        "lichen forget 'net:192.168.1.7:8008~shs:izoMgEFmjBZ0VJkaRQ3nSBYYUv5wdBpuUFdVPTgRDaI='",
    ),
    exits=(*DATA_EXITS, Exit.NOT_FOUND),
)
@click.argument("address")
async def forget_command(session: Session, address: str) -> None:
    """Remove an address from the address book. An open connection to it stays open."""
    answer = await session.call("conn.forget", address)
    session.out.value(answer, text_member(answer, "address"))


async def _explain_peers(session: Session) -> None:
    """Print each connection and each candidate with its reason."""
    out = session.out
    async with session.client() as client:
        answer = await client.call("lichen.why")
        links, candidates = list_member(answer, "links"), list_member(answer, "candidates")
        if out.is_json:
            for each in (*links, *candidates):
                assert isinstance(each, dict), "a choice is an object"
                out.line_of_json({name: each[name] for name in each if name != "phrases"})
            return
        if not client.is_live:
            out.info(_("No peer is running here. Next: lichen start"))
            return
        names = Names(client)
        await names.learn(text_member(each, "peer") for each in (*links, *candidates))
    for title, choices in ((_("Current connections"), links), (_("Not connected"), candidates)):
        if choices:
            out.text(out.style(title, "bold"))
            for each in choices:
                _explain(out, each, names)
            out.text("")
    for phrase in list_member(answer, "phrases"):
        out.text(_translate(phrase))


def _translate(phrase: JsonValue) -> str:
    return WORDS.translate(parse_phrase(phrase) or "")


def _explain(out: Output, choice: JsonValue, names: Names) -> None:
    reason, *carried = map(_translate, list_member(choice, "phrases", "words"))
    if member(choice, "why") == "failed" and (error := text_member(choice, "last_error")):
        reason = _("Not connected: {reason}.").format(reason=describe_failure(error))
    due_s = member(choice, "next_in_s")
    if member(choice, "is_connected"):
        reason += " " + _("New messages: {count}.").format(count=count_member(choice, "brought"))
    elif isinstance(due_s, int | float) and due_s:
        reason += " " + _("Next attempt in {time}.").format(time=WORDS.duration(max(due_s, 1)))
    name, met = (
        names.name(text_member(choice, "peer")),
        _translate(member(choice, "phrases", "met")),
    )
    out.text(f"  {safe_line(name)}  {out.style(met, 'dim')}")
    for line in filter(None, (reason, " ".join(carried), text_member(choice, "address"))):
        out.text(f"    {safe_line(line)}")


@command("metered", examples=("lichen metered", "lichen metered on", "lichen metered off"))
@click.argument(
    "mode",
    metavar="[on|off]",
    type=click.Choice(("on", "off"), case_sensitive=False),
    required=False,
)
async def metered_command(session: Session, mode: str | None) -> None:
    """Show or set whether your connection is metered; the setting is saved.

    On a metered connection your peer keeps fewer neighbours. That saves data, and new messages take
    a little longer.
    """
    answer = await session.call("lichen.metered", *([] if mode is None else [mode == "on"]))
    session.reconfigure("metered", None if mode is None else mode == "on")
    session.out.value(answer, "on" if member(answer, "is_metered") else "off")
    most = count_member(answer, "dialled_max")
    session.out.info(_("Lichen chooses up to {most} outgoing connections.").format(most=most))


@command(
    "proxy",
    examples=(
        "lichen proxy",
        "lichen proxy tor                    # 127.0.0.1:9050",
        "lichen proxy socks5://127.0.0.1:1080",
        "lichen proxy off",
    ),
)
@click.argument("address", metavar="[tor|off|HOST:PORT]", required=False)
async def proxy_command(session: Session, address: str | None) -> None:
    """Show or set the SOCKS5 proxy, and test it; the setting is saved.

    All outgoing connections and name lookups use the proxy, and fail if it does not work. Your peer
    is not announced on the local network. Onion addresses need Tor as the proxy, or lichen reach
    onion.
    """
    answer = await session.call("lichen.proxy", *([] if address is None else [address]))
    session.reconfigure("proxy", address)
    proxy, problem = text_member(answer, "proxy"), text_member(answer, "problem")
    session.out.value(answer, proxy or "off")
    if problem:
        words = _("Nobody can be dialled: {reason}.").format(reason=describe_failure(problem))
        session.out.warning(words)
        session.out.info(_("Start the proxy, correct its address, or run: lichen proxy off"))
    elif proxy:
        session.out.info(_("The proxy answers. All outgoing connections use it."))
    else:
        session.out.info(_("No proxy is set. Connections are direct."))
