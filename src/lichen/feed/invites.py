"""One parser for invites, friend links, aliases and addresses.

Formats: ssb-invite, ssb-room, and the specifications of Rooms 2, HTTP invites and HTTP
authentication. Friend links are described in docs/reference/messages.md. The text may have quotes
and words around it and line breaks within it. A text that cannot be used is a ``Flaw``.
"""

import re
from binascii import a2b_base64, b2a_base64
from collections.abc import Iterator, Mapping, Sequence
from enum import Enum, auto
from urllib.parse import urlsplit

import msgspec

from lichen.feed.addresses import AddressError, NetAddress, encode_address, parse_addresses
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.links import drop_invisible, plain_link
from lichen.feed.message import FeedId, MsgId
from lichen.feed.pasted import PASTED_CHARACTERS_MAX, strip_punctuation
from lichen.feed.refs import RefError, is_cloaked_id, is_feed_id, is_msg_id
from lichen.feed.rooms import alias_claim, is_alias, is_challenge, is_signed, room_of
from lichen.feed.short_links import ShortLink, find_short_link, find_site_link
from lichen.feed.texts import find_encoding
from lichen.feed.uris import ActionUri, AddressUri, encode_uri, parse_uri

ROOM_SEED = "SSB+Room+PSK3TLYC2T86EHQCUHBUHASCASE18JBV24="
"""The seed in every code of an open room. It is not used."""
LOOPBACK_HOSTS = frozenset({"localhost", "127.0.0.1", "::1"})
"""A room at one of these needs no HTTPS."""
BEGINNINGS_MAX = 32
"""Words of one text that are tried as the start of an invite."""
LINK_CHARACTERS_MAX = 1_000
"""The longest link to a room; real ones have about a hundred characters."""
LINES_MAX = 40
"""Pieces of one invite: the longest friend link, wrapped at 72 columns, has fewer."""
TRIED_CHARACTERS_MAX = 250_000
"""Characters of all candidates from one text: four times what the longest friend link needs."""

_FRIEND_ACTION = "add-friend"
_find_beginning = re.compile(
    r"\b(?:https?://|wss?:|ssb:|net:|onion:|tunnel:|inv:|dht:)(?!\d+:@)", re.IGNORECASE
).search
_match_seeded = re.compile(r"(.+~shs:[^:]+)(?::([A-Za-z0-9+/]{43}=))?(?:#.*)?").fullmatch
_match_prose = re.compile(r"\W*(?:[^\W\d_][^\W\d_A-Z]{0,19}(?:\W+|$)){0,2}").fullmatch
_match_other_word = re.compile(r"(?:[A-Z]{2,12}|\d\d?(?::\d\d)?|[^@=]+@[\w.-]*\w)\W*").fullmatch
_find_host_link = re.compile(
    r"\w\.?/+(?:join/+(?:[a-z0-8]-?){12}|(?:sign-in|move-here)/+[0-9a-f]{32})(?![a-z0-9])",
    re.IGNORECASE,
).search
_cut_after_key = re.compile(r"(?:(?<=[A-Za-z0-9+/]{43}=)|(?<=%3D))[_/]+$").sub
_find_port = re.compile(r":\d+:(?:@|$)").search


class Flaw(Enum):
    """Why a text cannot be used, the most informative reason first."""

    FORGED = auto()
    NO_SECRET = auto()
    INCOMPLETE = auto()
    UNSUPPORTED = auto()
    NOT_HTTPS = auto()
    UNKNOWN = auto()
    FOR_BROWSER = auto()


class PeerAddress(msgspec.Struct, frozen=True):
    """Where one peer can be dialled, directly or through a room. It contains no seed."""

    address: str
    peer: FeedId


class PubInvite(msgspec.Struct, frozen=True):
    """The pub follows whoever dials it with the key of the seed."""

    pub: PeerAddress
    seed: bytes


class OpenRoom(msgspec.Struct, frozen=True):
    """The code of a room that everybody may join."""

    room: PeerAddress


class WebLink(msgspec.Struct, frozen=True):
    """A page of a room: an invite, an alias or its home page. The response shows which."""

    url: str


class RoomInvite(msgspec.Struct, frozen=True):
    """A code, and the URL at which it is claimed."""

    code: str
    post_to: str


class Alias(msgspec.Struct, frozen=True):
    """An alias whose signature was verified."""

    name: str
    member: FeedId
    room: PeerAddress


class SignIn(msgspec.Struct, frozen=True):
    """The request of a room's website to sign a browser in."""

    room: FeedId
    challenge: str


class LinkedCircle(Hidden, frozen=True):
    """The circle that a friend link leads into. Nothing of it is signed."""

    id: MsgId
    creator: FeedId
    """The creator of its group, or the founder of a public circle. It begins in their feed."""
    group: str | None = None
    name: str = ""
    is_creator_removed: bool = False
    """The creator was removed for good, so a newcomer does not follow them."""

    def feeds_to_follow(self, inviter: FeedId) -> list[FeedId]:
        """Return whom the user of a link to this circle follows in public."""
        is_inviter_enough = self.is_creator_removed or self.creator == inviter
        return [inviter] if is_inviter_enough else [inviter, self.creator]


class LinkedPoster(Hidden, frozen=True):
    """The further terms that a friend link has if it is a circle's poster."""

    until_ms: int
    doors: tuple[FeedId, ...]
    """The helpers who took requests when the poster was made.

    If a host's site gave the link, it is only that host.
    """
    tag: str
    """The key that checks later helpers; see ``helper_proofs``. Empty for a public circle."""
    id: FeedId | None = None
    """The poster's id, if a host's site gave it.

    In a room, the id is the key of the link's seed.
    """


class FriendLink(msgspec.Struct, frozen=True):
    """The invite of a person. ``name`` and ``note`` are not signed."""

    friend: PeerAddress
    seed: bytes
    room: PeerAddress | None = None
    room_invite: str = ""
    """An invite to the room; empty if none is needed or none was given."""
    name: str = ""
    note: str = ""
    circle: LinkedCircle | None = None
    poster: LinkedPoster | None = None


Invite = (
    FriendLink
    | ShortLink
    | PubInvite
    | OpenRoom
    | RoomInvite
    | Alias
    | SignIn
    | PeerAddress
    | WebLink
)


def parse_invite(text: str) -> Invite | Flaw:
    """Return the invite in a pasted text, or why there is none."""
    text = drop_invisible(text[:PASTED_CHARACTERS_MAX]).replace("](", ") (")  # a link in Markdown
    short = find_short_link(text)
    if short is not None and short.secret:
        return link if isinstance(link := parse_link(short.website), Flaw) else short
    words = [word.strip("*") for word in text.split() if word.strip(">*")]
    findings = [*map(_parse, _candidates(words)), *([Flaw.NO_SECRET] if short else [])]
    best = min(findings, key=_rank, default=Flaw.UNKNOWN)
    is_weak = _rank(best) > _rank(Flaw.FORGED)
    if is_weak and (site := find_site_link(text)):
        return site
    return Flaw.FOR_BROWSER if is_weak and any(map(_is_host_link, words)) else best


def text_of_file(data: bytes) -> str:
    """Decode a file with an invite. Invites are ASCII, so other characters may be lost."""
    return data[: 4 * PASTED_CHARACTERS_MAX].decode(find_encoding(data[:64]), "replace")


def encode_friend_link(link: FriendLink) -> str:
    """Write a friend link. The seed is last, so a link that was cut off is invalid."""
    seed = b2a_base64(link.seed, newline=False).decode("ascii")
    circle = link.circle
    poster = link.poster
    parameters = {
        "action": _FRIEND_ACTION,
        "name": link.name,
        "note": link.note,
        "circle": circle.id if circle else "",
        "title": circle.name if circle else "",
        "group": circle.group if circle else "",
        "creator": circle.creator if circle else "",
        "removed": "creator" if circle and circle.is_creator_removed else "",
        "until": str(poster.until_ms) if poster else "",
        "doors": ",".join(poster.doors) if poster else "",
        "tag": poster.tag if poster else "",
        "room": link.room.address if link.room else "",
        "invite": link.room_invite,
        "address": ";".join(f"{part}:{seed}" for part in link.friend.address.split(";")),
    }
    return encode_uri(ActionUri(_FRIEND_ACTION, {k: v for k, v in parameters.items() if v}))


def parse_direct_address(text: object) -> PeerAddress | None:
    """Return the address of a room as a link or a server gives it; None if it is invalid."""
    parsed = _parse_address(text) if isinstance(text, str) else None
    parsed = parsed.room if isinstance(parsed, OpenRoom) else parsed
    is_direct = isinstance(parsed, PeerAddress) and "tunnel:" not in parsed.address
    return parsed if isinstance(parsed, PeerAddress) and is_direct else None


def parse_alias(fields: Mapping[str, object]) -> Alias | Flaw:
    """Read and verify an alias, from a URI or from the answer of a room."""
    name = fields.get("alias")
    member = fields.get("userId")
    room = parse_direct_address(fields.get("multiserverAddress"))
    if room is None or not is_alias(name) or not is_feed_id(member):
        return Flaw.INCOMPLETE
    if not is_signed(alias_claim(room.peer, member, name), member, fields.get("signature")):
        return Flaw.FORGED
    return Alias(name, member, room)


def _candidates(words: Sequence[str]) -> Iterator[str]:
    """Yield the texts that may be an invite, first those that begin like one."""
    starts = [at for at, word in enumerate(words) if ":" in word]
    starts.sort(key=lambda at: not (_find_beginning(words[at]) or _find_port(words[at])))
    tried = 0
    for at in starts[:BEGINNINGS_MAX]:
        for reading in _readings(words[at : at + LINES_MAX]):
            tried += len(reading)
            if tried > TRIED_CHARACTERS_MAX:
                return
            yield reading


def _readings(words: Sequence[str]) -> Iterator[str]:
    """Yield the ways to join words into one invite, the most likely one first."""
    word = words[0].lstrip("_")
    beginning = _find_beginning(word)
    first = beginning[0].lower() + word[beginning.end() :] if beginning else word
    ends = range(1, len(words) + 1)
    likely = next((at for at in ends[:-1] if _is_apart(words[at - 1], words[at])), len(words))
    # Any prefix of a web link is valid, so a longer candidate would leak the other words to its
    # host.
    for end in (likely,) if first.startswith(("https://", "http://")) else (likely, *ends):
        yield strip_punctuation(
            re.split(r'["<>]', strip_punctuation("".join((first, *words[1:end]))))[0]
        )


def _is_apart(before: str, word: str) -> bool:
    return (
        before.endswith((",", ")", "!", "'", "`", "”", "“", "»", "«"))
        or "://" in word
        or _match_other_word(word) is not None
        or _match_prose(word) is not None
    )


def _is_host_link(word: str) -> bool:
    """Return whether a word is a link to a page of a host, at which people join or sign in."""
    return _find_host_link(plain_link(word)) is not None


def _rank(finding: Invite | Flaw) -> int:
    """Rank the findings in one text: a link to some website ranks below a damaged invite."""
    if isinstance(finding, Flaw):
        return finding.value + (2 if finding.value <= Flaw.INCOMPLETE.value else 5)
    if isinstance(finding, WebLink):
        return 1 if re.search(r"[?&](?:invite|token)=", finding.url.lower()) else 6
    return 2 if isinstance(finding, PeerAddress) else 0


def _parse(text: str) -> Invite | Flaw:
    if not text.isprintable():
        return Flaw.UNKNOWN
    if text.startswith(("https://", "http://")):
        return parse_link(text)
    text = _cut_after_key("", text)
    if text.startswith(("inv:", "dht:")):
        return Flaw.UNSUPPORTED
    if not text.startswith("ssb:"):
        return _parse_address(text)
    try:
        uri = parse_uri(text.replace("&amp;", "&"))
    except RefError:
        return Flaw.INCOMPLETE
    if isinstance(uri, AddressUri):
        return _parse_address(uri.address)
    return _parse_action(uri) if isinstance(uri, ActionUri) else Flaw.UNKNOWN


def parse_link(text: str) -> WebLink | Flaw:
    """Read a text that must be one HTTPS link, or an HTTP link to this computer."""
    try:
        url = urlsplit(text)
    except ValueError:
        return Flaw.INCOMPLETE
    if not url.hostname or not text.isprintable() or " " in text or len(text) > LINK_CHARACTERS_MAX:
        return Flaw.INCOMPLETE
    is_local = url.scheme == "http" and url.hostname in LOOPBACK_HOSTS
    return WebLink(text) if url.scheme == "https" or is_local else Flaw.NOT_HTTPS


def _parse_action(uri: ActionUri) -> Invite | Flaw:
    if uri.action == _FRIEND_ACTION:
        return _parse_friend_link(uri.parameters)
    # No value here has spaces: they are plus signs that the writer did not escape.
    fields = {name: value.replace(" ", "+") for name, value in uri.parameters.items()}
    if uri.action == "consume-alias":
        return parse_alias(fields)
    if uri.action == "claim-http-invite":
        link = parse_link(fields.get("postTo", ""))
        code = fields.get("invite")
        if isinstance(link, Flaw):
            return link
        return RoomInvite(code, link.url) if code else Flaw.INCOMPLETE
    if uri.action == "start-http-auth":
        room = fields.get("sid")
        challenge = fields.get("sc")
        if is_feed_id(room) and is_challenge(challenge):
            return SignIn(room, challenge)
        return Flaw.INCOMPLETE
    return Flaw.UNSUPPORTED


def _parse_friend_link(fields: Mapping[str, str]) -> FriendLink | Flaw:
    friend, seed = _split_seed(fields.get("address", ""))
    room = parse_direct_address(fields.get("room"))
    invite = fields.get("invite", "")
    if friend is None or not seed or (room is None and "room" in fields):
        return Flaw.INCOMPLETE
    if invite and isinstance(flaw := parse_link(invite), Flaw):
        return flaw
    name = fields.get("name", "")
    note = fields.get("note", "")
    circle = _parse_circle(fields) if "circle" in fields else None
    if isinstance(circle, Flaw):
        return circle
    poster = _parse_poster(fields)
    if "doors" in fields and not (poster and circle and room):
        return Flaw.INCOMPLETE
    return FriendLink(friend, a2b_base64(seed), room, invite, name, note, circle, poster)


def _parse_poster(fields: Mapping[str, str]) -> LinkedPoster | None:
    helpers = tuple(feed for feed in fields.get("doors", "").split(",") if is_feed_id(feed))
    until = re.fullmatch(r"[0-9]{1,13}", fields.get("until", ""))
    return (
        LinkedPoster(int(until[0]), helpers, fields.get("tag", "")) if helpers and until else None
    )


def _parse_circle(fields: Mapping[str, str]) -> LinkedCircle | Flaw:
    key, creator, group = map(fields.get, ("circle", "creator", "group"))
    if is_msg_id(key) and is_feed_id(creator) and (group is None or is_cloaked_id(group)):
        is_removed = group is not None and fields.get("removed") == "creator"
        return LinkedCircle(key, creator, group, fields.get("title", ""), is_removed)
    return Flaw.INCOMPLETE


def _parse_address(text: str) -> PeerAddress | PubInvite | OpenRoom | FriendLink | Flaw:
    address, seed = _split_seed(text)
    if address is None:
        return Flaw.INCOMPLETE if re.search(r"~shs|:\d+:@", text) else Flaw.UNKNOWN
    if not seed:
        return address
    if seed == ROOM_SEED:
        return Flaw.UNSUPPORTED if "tunnel:" in address.address else OpenRoom(address)
    kind = FriendLink if "tunnel:" in address.address else PubInvite
    return kind(address, a2b_base64(seed))


def _split_seed(text: str) -> tuple[PeerAddress | None, str]:
    """Return the usable parts of an address, all of one peer, and its seed in base64."""
    try:
        parts = parse_addresses(text)
    except AddressError:
        return None, ""
    usable = [
        (part.key, seeded[1], seeded[2] or "")
        for part in parts
        if part.key is not None
        and (seeded := _match_seeded(encode_address(part)))
        and (isinstance(part, NetAddress) or room_of(seeded[1]))
    ]
    if not usable:
        return None, ""
    peer = usable[0][0]
    address = ";".join(address for key, address, _ in usable if key == peer)
    return PeerAddress(address, peer), max(seed for key, _, seed in usable if key == peer)
