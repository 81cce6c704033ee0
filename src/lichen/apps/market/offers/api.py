"""Requests and results of the API methods for offers and needs, which ``service.py`` implements.

An offer says what somebody has or needs, in public or to a private circle. *The owner* is the
person whose key this peer holds. The docstrings of the classes and fields go into the API
reference. ``READS = "always"`` declares that a method only reads, and a request with ``dry_run``
returns its contents without publishing them.
"""

from msgspec import Struct, field

from lichen.apps.market.offers.content import Offer
from lichen.feed.message import MsgId
from lichen.sdk import Json, Request, StreamRequest

PAGE_MAX = 200
"""The most offers that one call returns."""
FORM_FIELDS = (
    "side", "title", "way", "kind", "text", "area", "image", "quantity", "price", "from", "days",
    "replaces",
)  # fmt: skip
"""The members of ``AddOffer`` that its forms send, by their names in JSON."""


class ListedOffer(Offer, frozen=True, kw_only=True):
    """An offer or need with its status at the time of the call."""

    # It has another name in Python because ``Offer.status`` is a method.
    status_now: str = field(name="status")
    """``open``, ``promised`` (a deal has used it up), ``expired`` or ``closed``."""


class OfferWithMatches(ListedOffer, frozen=True, kw_only=True):
    """An offer with the needs that it may meet, or the reverse."""

    matches: list[ListedOffer]
    """Up to five, found among the newest 1,000."""


class OfferChange(Struct, frozen=True):
    """What was published for an offer, or would be in a dry run."""

    id: MsgId | None
    """The id of the offer; null for a new one in a dry run."""
    contents: list[dict[str, Json]]
    """Empty if there was nothing to change."""


class ListOffers(StreamRequest[ListedOffer]):
    """Stream the current offers and needs of replicated feeds, newest first.

    Hidden ones are left out, and so are all but the newest 200 of one author.
    """

    METHOD = "market.nearby"
    READS = "always"
    list: str = ""
    """``all`` (the default), ``have``, ``need``, or ``own``, which includes past ones."""
    kind: str = ""
    """Only those of this category; see ``market.add``."""
    area: str = ""
    """Words that the area must contain."""
    words: str = ""
    """Words that the title or description must contain; case and accents are ignored."""
    limit: int = PAGE_MAX
    """A higher one counts as 200."""
    after: str = ""
    """The id of the offer after which the list continues."""
    circle: str | None = None
    """Only those of this private circle. By default the owner's circles are included."""


class GetOffer(Request[OfferWithMatches]):
    """Return an offer or need with its matches."""

    METHOD = "market.offer"
    READS = "always"
    id: str


class ListExpiring(StreamRequest[ListedOffer]):
    """Stream up to 100 open offers of the owner that expire within three days or have expired."""

    METHOD = "market.expiring"
    READS = "always"


class AddOffer(Request[OfferChange]):
    """Publish an offer or need. It is public unless it has a circle. Its terms never change.

    Members are texts as people type them. An amount with several readings is refused with all.
    """

    METHOD = "market.add"
    side: str = ""
    """``have`` (the default) or ``need``."""
    title: str = ""
    """Required; up to 120 characters."""
    way: str = ""
    """``give`` (the default), ``lend``, ``sell`` or ``help``. A gift with a price is a sale."""
    kind: str = ""
    """One of food, tools, household, clothes, transport, garden, care and learning."""
    text: str = ""
    """A plain description of up to 2,000 characters."""
    area: str = ""
    """A district or village, of up to 120 characters."""
    image: str = ""
    """The blob id of a picture. In a circle, the link of an encrypted one."""
    quantity: str | int = ""
    """Such as ``3``, ``6 eggs`` or ``½ kg``."""
    price: str | int = ""
    """For the whole quantity, with a unit, such as ``20 EUR`` or ``2 h``."""
    first_day: str = field(default="", name="from")
    """A day within the next year; by default today."""
    days: str = ""
    """Days from the first day until it expires: 1 to 365; by default 30, or 365 in a circle for
    a thing to lend.
    """
    replaces: str = ""
    """An offer of the owner to withdraw at the same time. A promised one is refused."""
    language: str = "en"
    """The language in which amounts are typed."""
    dry_run: bool = False
    recps: Json = None
    """Always refused; ``circle`` chooses the readers."""
    circle: str | None = None
    """The id or name of a private circle. The offer is encrypted to it, and shown in its chat.

    An offer that replaces one of a circle stays in that circle.
    """


class RenewOffer(Request[OfferChange]):
    """List an offer of the owner for longer, or again if it is closed or has expired."""

    METHOD = "market.renew"
    id: str
    days: str = ""
    """Days from now, 1 to 365; by default at least 30."""
    dry_run: bool = False


class WithdrawOffer(Request[OfferChange]):
    """Close an offer of the owner. The deals that are already agreed stay binding."""

    METHOD = "market.withdraw"
    id: str
    dry_run: bool = False
