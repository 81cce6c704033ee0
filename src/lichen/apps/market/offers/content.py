"""Writes and parses the messages of an offer or need; see docs/reference/messages.md.

A need is an offer whose ``side`` is ``need``. There are three types of message, all by the offer's
author, from which ``view.py`` and ``queries.py`` build an ``Offer``:

    OFFER      the terms, which never change, so a deal that names them means the same to everybody
    STATE      renews or closes the offer, or says how much of it is left
    PROMISED   a *mark* that a deal has used the offer up, or the release of that mark

They are public, or all encrypted to the group of a private circle. An edit is a new offer. In a
circle it is a *version* of the first, and all versions share one card in the circle's chat.

Strangers write these messages, so an optional member of the wrong type counts as absent. An invalid
price voids the offer, which would otherwise look like a gift.
"""

from collections.abc import Mapping
from decimal import Decimal

import msgspec

from lichen.apps.market.amounts import Amount, encode_amount, read_amount
from lichen.feed.boxes.links import parse_unbox_link
from lichen.feed.canonical import JsonValue
from lichen.feed.message import BlobId, FeedId, MsgId
from lichen.feed.refs import is_blob_id, parse_link
from lichen.feed.statements import PUBLIC, addressed
from lichen.sdk import link_of
from lichen.text.lines import clean_line
from lichen.text.pinned import pinned_line
from lichen.words.words import DAY_S

OFFER = "market/offer"
STATE = "market/offer-state"
PROMISED = "market/promised"
SIDES = ("have", "need")
WAYS = ("give", "lend", "sell", "help")
KINDS = ("food", "tools", "household", "clothes", "transport", "garden", "care", "learning")
STATES = ("open", "closed")
LINE_CHARACTERS_MAX = 120
"""The longest title or area: one line."""
TEXT_CHARACTERS_MAX = 2_000
"""The longest description. In a circle, fewer Chinese characters fit: each takes three bytes."""
EPOCH_MS_MAX = 32_503_680_000_000
"""The start of the year 3000; any earlier time can be formatted in every time zone."""
DAY_MS = 1000 * DAY_S
_CENT = Decimal("0.01")

Content = dict[str, JsonValue]


class OfferTerms(msgspec.Struct, frozen=True, rename="camel"):
    """What somebody has or needs. ``price`` is for all of it, and ``from_ms`` is its start."""

    side: str
    """``have`` or ``need``."""
    title: str
    way: str = "give"
    """``give``, ``lend``, ``sell`` or ``help``."""
    kind: str = ""
    """The category of the offer or need, such as ``tools``, or empty."""
    text: str = ""
    area: str = ""
    image: str | None = None
    """The id of a blob. In a circle it is encrypted, and its link has the key."""
    quantity: Amount | None = None
    """The quantity as it was published. Deals do not reduce it."""
    price: Amount | None = None
    from_ms: int | None = None
    counted: str = ""
    """What a quantity of pieces counts, such as ``eggs``."""

    @property
    def picture(self) -> tuple[BlobId, str] | None:
        """Return the picture's blob id and key (empty in public); None without a picture."""
        return parse_picture(self.image)

    @property
    def comes_back(self) -> bool:
        """Return whether the offer is a thing to borrow, and so on offer again after each deal."""
        return (self.side, self.way) == ("have", "lend")


class Offer(OfferTerms, frozen=True, kw_only=True):
    """An offer or need with its latest state."""

    id: MsgId
    author: FeedId
    created_ms: int
    expires_ms: int
    state: str = "open"
    """``open`` or ``closed``. An open one may still be promised, or have expired."""
    promises: tuple[str, ...] = ()
    """The marks of its unreleased promises. More than one means a double promise."""
    left: Amount | None = None
    """What remains after deals; None unless its author has published less than ``quantity``."""
    circle: MsgId | None = None
    """The private circle that it was made to; None if it is public."""
    group: str | None = None
    """The group that it is encrypted to."""
    first: MsgId | None = None
    """In a circle, the first version of an offer that was edited; None for that version itself."""
    latest: MsgId | None = None
    """The newest version, if that is another one. This one is then closed."""
    is_deleted: bool = False
    """The author has deleted the offer's card in the chat.

    The offer is closed, and has no texts or picture.
    """

    @property
    def newest(self) -> MsgId:
        """Return the id of its newest version, which may be its own."""
        return self.latest or self.id

    def addressed(self, content: Content) -> Content:
        """Return a content about this offer, addressed to its group if it has one."""
        return addressed(content, self.group or PUBLIC)

    @property
    def rest(self) -> tuple[Amount | None, Amount | None]:
        """Return the available quantity and its proportional price, as defaults for a form.

        The price is rounded to a hundredth, but not to zero. Unless a remainder above zero has been
        published, these are the offer's own quantity and price.
        """
        if not (self.left and self.left.value and self.quantity):
            return self.quantity, self.price
        if self.price is None:
            return self.left, None
        share = (self.price.value * self.left.value / self.quantity.value).quantize(_CENT)
        return self.left, Amount(max(share, _CENT), self.price.unit)

    def status(self, now_ms: float) -> str:
        """Return ``closed``, ``promised``, ``expired`` or ``open``. A promise never expires."""
        if self.state == "closed":
            return "closed"
        if self.promises:
            return "promised"
        return "expired" if self.expires_ms <= now_ms else "open"


def title_of(content: Mapping[str, JsonValue]) -> str:
    """Return the title in the content of an offer, or of a request for a deal; empty if none."""
    return _line(content.get("title"))


def is_title(text: str) -> bool:
    """Return whether a text can be the title of an offer: every peer can print some of it.

    Newer versions of Python can print more characters, and peers must agree on whether an offer
    exists. ``pinned_line`` gives the same line in all of them.
    """
    return bool(pinned_line(text, LINE_CHARACTERS_MAX))


def parse_picture(link: str | None) -> tuple[BlobId, str] | None:
    """Return the blob id and key of a link; None if it is invalid. A plain id has an empty key."""
    if is_blob_id(link):
        return link, ""
    parts = parse_link(link) if link and parse_unbox_link(link) else None
    return (parts.target, parts.unbox or "") if parts and is_blob_id(parts.target) else None


def is_picture_link(link: str | None, *, is_private: bool) -> bool:
    """Return whether a link is valid, and is encrypted exactly if its offer ``is_private``."""
    picture = parse_picture(link)
    return picture is not None and bool(picture[1]) == is_private


def parse_offer(content: Mapping[str, JsonValue], *, is_private: bool = False) -> OfferTerms | None:
    """Return the terms of an offer, or None if it is invalid. ``is_private``: it is a circle's."""
    side = content.get("side")
    way = content.get("way")
    kind = content.get("kind")
    text = content.get("text")
    title = content.get("title")
    has_title = isinstance(title, str) and is_title(title)
    link = content.get("image")
    image = link if isinstance(link, str) else link_of(link)
    price = read_amount(content.get("price"))
    expires_ms = parse_time(content.get("expires"))
    if side not in SIDES or way not in WAYS or not has_title or not expires_ms:
        return None
    if price is None and content.get("price") is not None:
        return None
    return OfferTerms(
        side=str(side),
        title=title_of(content),
        way=str(way),
        kind=str(kind) if kind in KINDS else "",
        text=text[:TEXT_CHARACTERS_MAX].strip() if isinstance(text, str) else "",
        area=_line(content.get("area")),
        image=image if is_picture_link(image, is_private=is_private) else None,
        quantity=read_amount(content.get("quantity")),
        price=price,
        from_ms=parse_time(content.get("from")),
        counted=_line(content.get("counted")),
    )


def parse_time(value: JsonValue) -> int | None:
    """Return a time in milliseconds, or None if the value is invalid."""
    if isinstance(value, bool) or not isinstance(value, int | float):
        return None
    return int(value) if 1 <= value < EPOCH_MS_MAX else None


def encode_offer(terms: OfferTerms, expires_ms: int) -> Content:
    """Return the content of an offer, without its empty members."""
    content: Content = {
        "type": OFFER,
        "side": terms.side,
        "title": terms.title,
        "way": terms.way,
        "kind": terms.kind,
        "text": terms.text,
        "area": terms.area,
        "image": terms.image,
        "quantity": encode_amount(terms.quantity) if terms.quantity else None,
        "price": encode_amount(terms.price) if terms.price else None,
        "counted": terms.counted,
        "from": terms.from_ms,
        "expires": expires_ms,
    }
    return {name: value for name, value in content.items() if value}


def encode_state(offer: MsgId, state: str, expires_ms: int, left: Amount | None = None) -> Content:
    """Return the content that renews or closes an offer, or says how much of it is left."""
    content: Content = {"type": STATE, "offer": offer, "state": state, "expires": expires_ms}
    return {**content, "left": encode_amount(left)} if left else content


def encode_promise(offer: MsgId, promise: str, is_released: bool = False) -> Content:
    """Return the content that marks an offer as promised, or that releases the mark.

    ``promise`` is ``Deal.promise``, a salted hash, since the mark must not reveal the other party.
    """
    content: Content = {"type": PROMISED, "offer": offer, "promise": promise}
    return {**content, "released": True} if is_released else content


def _line(value: JsonValue) -> str:
    return clean_line(value, LINE_CHARACTERS_MAX) if isinstance(value, str) else ""
