"""Commands that find, list and configure connections to other peers."""

import click
import msgspec

from lichen.api.requests import connections as api
from lichen.api.requests.messages import Whoami
from lichen.cli.command import DATA_EXITS, command
from lichen.cli.exits import Exit
from lichen.cli.ids import FEED, Names
from lichen.cli.notices import translated
from lichen.cli.output import Output
from lichen.cli.rendering import describe_failure
from lichen.cli.rows import print_rows
from lichen.cli.session import Session, not_running_words
from lichen.cli.settings import LAN_MODES
from lichen.cli.terminal import safe_line
from lichen.cli.words import WORDS, _, ngettext

_MODE_WORDS = {
    "announce": _("You can see peers on the local network, and they can see you."),
    "circles": _("On the local network, only the members of your private circles recognise you."),
    "listen": _(
        "You can see peers on the local network, but they cannot see you. To let your private "
        "circles find you: lichen lan circles"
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

    def cells(peer: api.ConnectedPeer, names: Names) -> list[str]:
        return [
            names.name(peer.peer),
            _("outgoing") if peer.is_client else _("incoming"),
            WORDS.number(peer.messages_received),
            WORDS.number(peer.messages_sent),
            peer.address,
        ]

    header = [_("PEER"), _("DIRECTION"), _("RECEIVED"), _("SENT"), _("ADDRESS")]
    next_step = _("Next: {command}").format(command="lichen connect ADDRESS")
    empty = _("No connected peers.") + " " + next_step
    await print_rows(
        session,
        api.ListPeers(),
        header=header,
        cells=cells,
        person=lambda row: row.peer,
        empty=empty,
        needs_peer=True,
    )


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
    async with session.client() as client:
        answer = await api.Connect(address).call(client)
        own = await Whoami().call(client)
        follows = await client.call("friends.isFollowing", {"source": own.id, "dest": answer.peer})
    session.out.value(answer, answer.peer)
    template = _("Connected.") if follows else _("Connected. To follow them: lichen follow {peer}")
    session.out.info(template.format(peer=answer.peer))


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
    answer = await session.ask(api.Trust(who), peer=FEED)
    session.out.value(answer, answer.peer)
    session.out.info(_("The peer is trusted again."))


@command("hops", examples=("lichen hops", "lichen hops 3"))
@click.argument("number", metavar="[N]", type=click.IntRange(0, 8), required=False)
async def hops_command(session: Session, number: int | None) -> None:
    """Show or set how far other people's feeds are fetched.

    0: only your own; 1: those you follow; 2: also those whom they follow; and so on.
    """
    answer = await session.ask(api.SetHops(number))
    session.reconfigure("hops", number)
    session.out.value({"hops": answer}, str(answer))


@command("nearby", examples=("lichen nearby", "lichen nearby --json | jq -r .address"))
async def nearby_command(session: Session) -> None:
    """List peers on the local network that are not connected. With --json, one per line.

    Peers you follow are connected automatically; you decide about the others. "Signed" means that
    the peer itself announced the address; otherwise, anybody could have done so.
    """

    def cells(peer: api.NearbyPeer, names: Names) -> list[str]:
        return [
            names.name(peer.peer),
            _("yes") if peer.is_verified else _("no"),
            _seconds_ago(peer.seen_s_ago),
            peer.address,
        ]

    header = [_("PEER"), _("SIGNED"), _("SEEN"), _("ADDRESS")]
    empty = _("No peers found nearby.") + " " + _("Next: {command}").format(command="lichen lan")
    if await print_rows(
        session,
        api.ListNearby(),
        header=header,
        cells=cells,
        person=lambda row: row.peer,
        empty=empty,
        needs_peer=True,
    ):
        session.out.info(_("Next: {command}").format(command="lichen connect ADDRESS"))


def _seconds_ago(seconds: float) -> str:
    return ngettext("{n} second ago", "{n} seconds ago", int(seconds)).format(n=int(seconds))


@command("lan", examples=("lichen lan", "lichen lan circles", "lichen lan on", "lichen lan off"))
@click.argument(
    "mode", metavar="[on|circles|quiet|off]", type=click.Choice(list(LAN_MODES)), required=False
)
async def lan_command(session: Session, mode: str | None) -> None:
    """Show or set discovery on the local network; the setting is saved.

    on: everybody there sees your id. circles: only the computers of your private circles find you;
    this is the default of a new identity. quiet: find others, but stay hidden. off: do neither.
    """
    async with session.client() as client:
        answer = await api.SetLan(None if mode is None else LAN_MODES[mode]).call(client)
    session.reconfigure("lan", mode)
    session.out.value(answer, str(_MODE_WORDS.get(answer.mode, "")))
    if not client.is_live:
        session.out.info(_("No peer is running here; this takes effect at the next start."))
    warn_of_lan(session.out, answer)


def warn_of_lan(out: Output, lan: api.LanState) -> None:
    """Print the problems of local discovery, which the peer sends in English."""
    from lichen.node.net.failures import DENIAL  # noqa: PLC0415 (slow, and not for --help)

    for problem in lan.problems:
        out.warning(WORDS.translate(DENIAL) if problem == DENIAL else problem)


@command("addresses", examples=("lichen addresses", "lichen addresses --json | jq -r .address"))
async def addresses_command(session: Session) -> None:
    """List the known addresses of peers and their state. With --json, one per line."""

    def cells(address: api.KnownAddress, names: Names) -> list[str]:
        name = names.name(address.peer)
        return [name, address.source, _state_words(address), address.address]

    header = [_("PEER"), _("SOURCE"), _("STATE"), _("ADDRESS")]
    empty = _("No known addresses. Next: {command}").format(command="lichen connect ADDRESS")
    await print_rows(
        session,
        api.ListAddresses(),
        header=header,
        cells=cells,
        person=lambda row: row.peer,
        empty=empty,
    )


def _state_words(address: api.KnownAddress) -> str:
    why = describe_failure(address.last_error or "")
    if address.is_dialling:
        state = _("connecting")
    elif address.next_in_s is not None:
        state = _("next attempt in {seconds} s").format(seconds=int(address.next_in_s))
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
    answer = await session.ask(api.Disconnect(peer), peer=FEED)
    session.out.value(answer, answer.peer)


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
    answer = await session.ask(api.Forget(address))
    session.out.value(answer, answer.address)


async def _explain_peers(session: Session) -> None:
    """Print each connection and each candidate with its reason."""
    out = session.out
    async with session.client() as client:
        answer = await api.ExplainPeers().call(client)
        links = answer.links
        candidates = answer.candidates
        if out.is_json:
            for choice in (*links, *candidates):
                members = msgspec.structs.asdict(choice)
                del members["phrases"]
                out.line_of_json(members)
            return
        if not client.is_live:
            out.info(not_running_words(session))
            return
        names = Names(client)
        await names.learn(choice.peer for choice in (*links, *candidates))
    for title, choices in ((_("Current connections"), links), (_("Not connected"), candidates)):
        if choices:
            out.text(out.style(title, "bold"))
            for choice in choices:
                _explain(out, choice, names)
            out.text("")
    for phrase in answer.phrases:
        out.text(translated(phrase))


def _explain(out: Output, choice: api.ExplainedChoice, names: Names) -> None:
    reason, *carried = map(translated, choice.phrases.words)
    if choice.why == "failed" and (error := choice.last_error):
        reason = _("Not connected: {reason}.").format(reason=describe_failure(error))
    if choice.is_connected:
        reason += " " + _("New messages: {count}.").format(count=WORDS.number(choice.brought))
    elif due_s := choice.next_in_s:
        reason += " " + _("Next attempt in {time}.").format(time=WORDS.duration(max(due_s, 1)))
    name = names.name(choice.peer)
    met = translated(choice.phrases.met)
    out.text(f"  {safe_line(name)}  {out.style(met, 'dim')}")
    for line in filter(None, (reason, " ".join(carried), choice.address)):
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
    is_metered = None if mode is None else mode == "on"
    answer = await session.ask(api.SetMetered(is_metered))
    session.reconfigure("metered", is_metered)
    session.out.value(answer, "on" if answer.is_metered else "off")
    most = WORDS.number(answer.dialled_max)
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
    answer = await session.ask(api.SetProxy(address))
    session.reconfigure("proxy", address)
    proxy = answer.proxy
    problem = answer.problem
    session.out.value(answer, proxy or "off")
    if problem:
        warning = _("Nobody can be dialled: {reason}.").format(reason=describe_failure(problem))
        session.out.warning(warning)
        session.out.info(_("Start the proxy, correct its address, or run: lichen proxy off"))
    elif proxy:
        session.out.info(_("The proxy answers. All outgoing connections use it."))
    else:
        session.out.info(_("No proxy is set. Connections are direct."))
