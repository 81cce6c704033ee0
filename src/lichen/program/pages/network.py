"""The Network page: open connections, nearby peers, and addresses with their next attempt."""

from collections.abc import Iterable

import msgspec

from lichen.api.client import OfflineClient
from lichen.api.requests.connections import SetLan
from lichen.features.invites.api import Attendant
from lichen.features.invites.friend_links import FriendLinks, IssuedLink
from lichen.features.invites.join import joined_in, outcome
from lichen.features.invites.pages.network import AddressRow, address_rows, describe_failure
from lichen.features.invites.pages.parameters import return_path
from lichen.features.invites.service import REASONS, attendants_of, room_state
from lichen.features.radio import pages as radio
from lichen.features.reach import pages as reach
from lichen.features.reach.reach import Reach
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.feed.rooms import room_of
from lichen.node.interface.page import Answer, Moved, OwnVisit, Shown, digest_of
from lichen.node.neighbours import reasons
from lichen.node.neighbours.reasons import Choice, Choices
from lichen.node.net.failures import DENIAL
from lichen.node.net.listening import listening_time
from lichen.system import local_network
from lichen.web.map import Neighbour, draw_map
from lichen.words import Words

STAGED_SHOWN_MAX = 8
"""The most people in rooms that this page lists; the page of a room lists all."""
LINKS_SHOWN_MIN = 5
"""The latest friend links are shown even if they are used or expired."""
PUBS_SHOWN_MAX = 5
"""The most announced pubs that are listed as not connected; ``lichen peers --why`` lists more."""
_WAYS = {"lan": "wifi", "room": "room", "invite": "invite", "pub": "pub"}


class LinkRow(msgspec.Struct, frozen=True):
    """An open connection. ``way`` is how the peers met, as in the map's colours."""

    peer: FeedId
    way: str
    met: str
    address: str
    since_s: float
    received: int
    sent: int
    fault: str


class NearbyRow(msgspec.Struct, frozen=True):
    """A peer on the local network that is not connected."""

    peer: FeedId
    address: str
    is_verified: bool


async def show_network(visit: OwnVisit) -> Answer:
    """Show the connections, the nearby peers and the address book."""
    service = visit.service
    links, attempts, nearby = _rows_of(visit)
    addresses = [row for row in attempts if row.peer not in service.rooms.joined]
    staged = _staged(visit)
    friend_links = _given(visit)
    joined = joined_in(visit.query, dict(visit.peer.status().rooms))
    choices = _choices(visit)
    choice_by_peer = {choice.peer: choice for choice in (*choices.candidates, *choices.links)}
    brought = {link.peer: link.brought for link in choices.links}
    pubs = _pubs(visit, choices)
    advice = reasons.advice_for(service, choices)
    feeds = {row.peer for rows in (links, addresses, pubs, nearby, staged) for row in rows}
    feeds |= {link.used_by for link in friend_links if link.used_by}
    feeds |= {joined.peer} if joined else set()
    rooms = [room_state(service, room) for room in service.rooms.joined.values()]
    reached = Reach.of(service).status()
    feeds |= reach.people_of(reached)
    version = version_of(visit, choices)
    return Shown(
        "web/network.html",
        {
            "links": links,
            "addresses": addresses,
            "door": nearby,
            "pubs": pubs,
            "brought": brought,
            "outgoing": visit.words.translate(reasons.describe_slots(choices)),
            "is_metered": choices.is_metered,
            "may_use_pubs": service.candidates.may_use_pubs,
            "uses_pubs": service.candidates.uses_pubs,
            "rooms": rooms,
            "attempts": attempts,
            "staged": staged,
            "reasons": REASONS,
            "given": friend_links,
            "joined": joined,
            "outcome": outcome,
            "has_proxy": service.route.proxy is not None,
            "map": draw_map(
                service.keyring.id,
                [Neighbour(row.peer, row.way, row.met, brought.get(row.peer, 0)) for row in links],
                [Neighbour(row.peer, "", row.met) for row in addresses],
                [row.peer for row in nearby],
            ),
            "ways": _ways(visit.words),
            "faces": await visit.peer.faces(feeds),
            "lan": service.lan.mode,
            "reachable": service.listeners.addresses() if service.listeners else [],
            "version": version,
            "typed": visit.query.get("address", ""),
            "sync": await watch_sync(visit),
        },
        template_only={
            # The reasons for connections reveal private follows and blocks.
            "why": lambda peer: _why(choice_by_peer.get(peer), visit.words),
            "advice": advice,
            "hosted_count": reasons.count_hosted(service),
            "has_circle": _has_circle(visit),
            "reach": reached,
            "radio": radio.summary(visit),
            "lan_problems": service.lan.problems,
            "lan_advice": DENIAL if local_network.NEEDS_PERMISSION else "",
        },
    )


def _has_circle(visit: OwnVisit) -> bool:
    """Return whether there is anybody of a private circle to meet nearby."""
    circle_feeds = visit.service.circle_feeds
    return bool(circle_feeds.computers() or circle_feeds.needs.in_chat)


def _choices(visit: OwnVisit) -> Choices:
    return visit.service.shell.core.choices(listening_time())


def _why(choice: Choice | None, translator: Words) -> str:
    """Return why a peer is connected or not, omitting attempts, which its row shows."""
    if choice is None:
        return ""
    is_in_row = choice.why in {"dialling", "failed", choice.last_error}
    reason = [] if is_in_row else [reasons.REASONS[choice.why]]
    return " ".join(map(translator.translate, [*reason, *reasons.describe_feeds(choice)]))


def _pubs(visit: OwnVisit, choices: Choices) -> list[AddressRow]:
    """Return the best candidates that are known only from ``pub`` messages."""
    began_s = visit.now - listening_time()
    return [
        AddressRow(
            peer=choice.peer,
            address=choice.address,
            met=_met(choice.source, visit.words),
            failures=choice.misses,
            next_s=None if choice.next_at is None else began_s + choice.next_at,
            fault=describe_failure(choice.last_error, visit.words),
            is_dialling=choice.why == "dialling",
        )
        for choice in choices.candidates
        if choice.source == "pub" and choice.why != "blocked"
    ][:PUBS_SHOWN_MAX]


def _staged(visit: OwnVisit) -> list[Attendant]:
    """Return a few people in rooms whom one may want to connect to."""
    service = visit.service
    by_peer = {
        attendant.peer: attendant
        for room in service.rooms.joined
        for attendant in attendants_of(service, room)
        if attendant.reason in {"asked", "known"}
    }
    return sorted(by_peer.values(), key=lambda attendant: attendant.reason)[:STAGED_SHOWN_MAX]


def _given(visit: OwnVisit) -> list[IssuedLink]:
    """Return all open friend links and the latest others."""
    latest = enumerate(reversed(FriendLinks.of(visit.service).issued.values()))
    return [
        link for index, link in latest if index < LINKS_SHOWN_MIN or link.state(visit.now) == "open"
    ]


def _rows_of(visit: OwnVisit) -> tuple[list[LinkRow], list[AddressRow], list[NearbyRow]]:
    """Return the rows for connections, addresses and nearby peers."""
    status = visit.service.shell.core.snapshot()
    core_now = listening_time()
    sources = (
        (peer, "room" if room_of(peer.address) and peer.source != "introducer" else peer.source)
        for peer in status.peers
    )
    links = [
        LinkRow(
            peer=peer.peer,
            way=_WAYS.get(source, "friend"),
            met=_met(source, visit.words),
            address=peer.address,
            since_s=visit.now - (core_now - peer.since_s),
            received=peer.messages_received,
            sent=peer.messages_sent,
            fault=describe_failure(peer.last_error, visit.words),
        )
        for peer, source in sources
        if not visit.service.rooms.is_only_room(peer)
    ]
    connected = {peer.peer for peer in status.peers}
    nearby = [
        NearbyRow(seen.peer, seen.address, seen.is_verified)
        for seen in status.staged
        if seen.peer not in connected
    ]
    return links, address_rows(visit), nearby


def _ways(translator: Words) -> list[tuple[str, str]]:
    """Return the map's legend: each way of meeting with its label."""
    return [
        ("wifi", translator.gettext("on this Wi-Fi")),
        ("room", translator.gettext("via a room")),
        ("invite", translator.gettext("by invite")),
        ("pub", translator.gettext("public server")),
        ("friend", translator.gettext("by address, or incoming")),
    ]


def _met(source: str, translator: Words) -> str:
    return translator.translate(reasons.describe_source(source))


async def watch_network(visit: OwnVisit) -> JsonValue:
    """Return a version that changes when the Network page does."""
    return {"version": version_of(visit)}


def version_of(visit: OwnVisit, choices: Choices | None = None) -> str:
    """Return a short text that changes when the network page's rows do."""
    status = visit.service.shell.core.snapshot()
    now = listening_time()
    choices = choices or _choices(visit)
    page_state: Iterable[object] = (
        msgspec.structs.replace(choices, candidates=()),
        [_in_minutes(choice, now) for choice in choices.candidates],
        visit.service.candidates.uses_pubs,
        [
            (p.peer, p.source, p.messages_received, p.messages_sent, p.last_error)
            for p in status.peers
        ],
        [(a.peer, a.address, a.failures, a.last_error) for a in status.addresses],
        [(s.peer, s.address) for s in status.staged],
        visit.service.lan.mode,
        reasons.count_hosted(visit.service),
        sorted(visit.service.circle_feeds.computers()),
        _has_circle(visit),
        list(map(str, visit.service.lan.problems)),
        visit.service.peer_for("").introductions_version(),
        [visit.service.shell.core.room(room) for room in visit.service.rooms.joined],
        list(FriendLinks.of(visit.service).issued.values()),
        reach.version_of(visit),
        radio.summary(visit),
    )
    return digest_of(page_state)


def _in_minutes(choice: Choice, now: float) -> Choice:
    """Return a candidate with its remaining wait in minutes, so that the page counts down."""
    return msgspec.structs.replace(choice, next_at=max(0.0, (choice.next_at or now) - now) // 60)


async def watch_sync(visit: OwnVisit) -> JsonValue:
    """Return the sync progress as text, value and max, or null when up to date."""
    progress = visit.service.catching_up()
    if progress is None:
        return None
    translator = visit.words
    text = translator.gettext("{have} of about {all} messages.").format(
        have=translator.number(progress.have),
        all=translator.number(progress.have + progress.behind),
    )
    if progress.left_s is not None:
        text += " " + translator.gettext("{rate} per second, about {left} left.").format(
            rate=translator.number(round(progress.rate)), left=translator.duration(progress.left_s)
        )
    return {"text": text, "value": progress.have, "max": progress.have + progress.behind}


async def allow_lan(visit: OwnVisit) -> Answer:
    """Set whether this peer is visible on the local network."""
    await SetLan(visit.form.get("lan", "")).call(OfflineClient(visit.service))
    return Moved(return_path(visit))


async def set_neighbours(visit: OwnVisit) -> Answer:
    """Set whether the connection is metered, or whether announced pubs are dialled."""
    candidates = visit.service.candidates
    for name, change in (("metered", candidates.set_metered), ("pubs", candidates.set_pubs)):
        if visit.form.get(name) in {"on", "off"}:
            change(visit.form[name] == "on")
    return Moved("/network#neighbours")
