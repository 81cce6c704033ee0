"""The market app: the views, methods and pages of its parts, and the paths of its pages."""

from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from itertools import chain
from pkgutil import resolve_name
from typing import Any

from lichen.appkit.readers import Purpose
from lichen.apps.market.accounts.content import ENTRY
from lichen.apps.market.accounts.view import AccountsView
from lichen.apps.market.deals.view import DealsView, sql_for
from lichen.apps.market.expenses.content import BILL
from lichen.apps.market.expenses.view import ExpensesView, has_expenses
from lichen.apps.market.offers.content import OFFER, title_of
from lichen.apps.market.offers.view import CircleOffersView, OffersView
from lichen.feed.message import MsgId
from lichen.sdk import App, Composer, JsonValue, Kind, NavItem, Opened, Peer, cached, later
from lichen.sdk.web import Shown, Visit, Watch, message_of, segment_of
from lichen.words import N_

PARTS = ("offers", "deals", "accounts", "bills", "expenses", "export")
_WATCHED_PARTS = ("offers", "deals", "accounts", "bills", "expenses", "lending")
LOANS_PATH = "/market/loans"


def _import_all(name: str, parts: tuple[str, ...] = PARTS) -> list[Any]:
    """Import ``module:NAME`` from each part."""
    return [resolve_name(f"lichen.apps.market.{part}.{name}") for part in parts]


def _private_path(peer: Peer, opened: Opened) -> str | None:
    if opened.group and opened.content.get("type") == OFFER:
        return offer_path(opened.stored.key)
    if opened.group and opened.content.get("type") in ExpensesView.types:
        return expense_path(opened.stored.key)
    finders = _import_all("pages:path_of_message", ("deals", "accounts"))
    return next(filter(None, (find(peer, opened) for find in finders)), None)


def _purpose_of(content: Mapping[str, JsonValue]) -> Purpose:
    """Let loans and debts be settled. The note of a step may hold an address or a door code."""
    if "account" in content and "bill" not in content:
        return "continuation"
    if "deal" in content:
        return "note" if content.get("text") else "continuation"
    return "beginning"


async def _count_waiting(visit: Visit) -> int:
    """Return the number for the menu: the sum of the watches ``market.PART.waiting``."""
    counts = [await each.function(visit) for each in _WATCHES if each.name.endswith(".waiting")]
    return sum(counts)


async def _count_use(visit: Visit) -> int:
    """Return 1 if the owner has made an offer, a step in a deal or an account, else 0."""
    peer = visit.peer
    offer = "SELECT 1 FROM market_offers WHERE author = ? AND received_no IS NOT NULL LIMIT 1"
    step = "SELECT 1 FROM market_deal_steps WHERE author = ? LIMIT 1"
    account = "SELECT 1 FROM market_limits WHERE member = ? LIMIT 1"
    public = peer.views
    private = peer.private.views
    asked = ((public, offer), (public, step), (private, sql_for(step, False)), (private, account))
    return int(any(views.read(sql, (peer.id,)) for views, sql in asked))


async def _home_part(visit: Visit) -> Shown | None:
    """Return open expenses and waiting bills. Without any, Home imports nothing of them."""
    private = visit.peer.private
    await private.folded(AccountsView.name)
    changes = private.views.changes(AccountsView.name), private.views.changes(ExpensesView.name)
    may_have_cards, has_bills = cached(visit.peer, _may_have_parts, changes)
    part: Shown | None = await _show_bills(visit) if may_have_cards else None
    if has_bills and visit.has_public_network:
        part = await _add_expenses(visit, part)
    return part


def _may_have_parts(peer: Peer) -> tuple[bool, bool]:
    """Return whether Home may have cards of accounts, and whether it may have rows of expenses."""
    any_share = "SELECT 1 FROM market_shares WHERE author > ''"
    repaid = "SELECT 1 FROM market_entries WHERE payer = ? AND is_repayment AND state = 0"
    cards = peer.private.views.read(f"{any_share} UNION ALL {repaid} LIMIT 1", (peer.id,))
    return bool(cards), has_expenses(peer)


@asynccontextmanager
async def _work(peer: Peer) -> AsyncIterator[None]:
    async with _gaps.replicate_while_running(peer), _reads.tell_while_running(peer):
        yield


async def _on_sync(peer: Peer) -> object:
    return await _gaps.request_feeds(peer), await _reads.tell_on_sync(peer)


def offer_path(key: str) -> str:
    """Return the path of an offer or need."""
    return f"/market/offers/{segment_of(key)}"


def circle_offers_path(circle: str) -> str:
    """Return the path of a circle's offers and needs."""
    return f"/market/circles/{segment_of(circle)}"


def deal_path(key: str) -> str:
    """Return the path of a deal."""
    return f"/market/deals/{segment_of(key)}"


def account_path(key: str) -> str:
    """Return the path of an account."""
    return f"/market/accounts/{segment_of(key)}"


def bill_path(share: str) -> str:
    """Return the path of a bill, given any of its shares."""
    return f"/market/bills/{segment_of(share)}"


def expenses_path(circle: str) -> str:
    """Return the path of a circle's expenses."""
    return f"{circle_offers_path(circle)}/expenses"


def expense_path(message: str) -> str:
    """Return the path of a bill in a circle's expenses, given any message about it."""
    return f"/market/expenses/{segment_of(message)}"


def parse_key(segment: str) -> MsgId | None:
    """Return the message id in a path segment, or None if it is malformed."""
    try:
        return message_of(segment)
    except ValueError:
        return None


_PAGES = later(lambda: tuple(chain(*_import_all("pages:PAGES", (*PARTS, "lending")))))
_WATCHES = later(lambda: tuple(chain(*_import_all("pages:WATCHES", _WATCHED_PARTS))))
_show_bills = later("lichen.apps.market.bills.pages:show_home_part")
_add_expenses = later("lichen.apps.market.circle_part:add_expenses_to_home")
_gaps = later("lichen.apps.market.accounts.gaps")
_reads = later("lichen.apps.market.expenses.reads")
_OFFER_CARD = "market/offers/kind.html"
_WAITING = Watch("market.waiting", _count_waiting, is_everyday=True, ignores_chat=True)
_USED = Watch("market.used", _count_use, is_everyday=True)

APP = App(
    name="market",
    package="lichen.apps.market",
    views=(OffersView(), DealsView(is_public=True)),
    private_views=(DealsView(is_public=False), AccountsView(), CircleOffersView(), ExpensesView()),
    methods=later(lambda: dict(chain(*map(dict.items, _import_all("service:METHODS"))))),
    pages=_PAGES,
    # Listed one by one, so that a public token can still read the JSON twins of offers.
    private_pages=later(lambda: tuple(page.path for page in _PAGES)),
    private_path=_private_path,
    purpose_of=_purpose_of,
    activity=later("lichen.apps.market.news:items"),
    ties=later("lichen.apps.market.ties:ties_with"),
    watches=later(lambda: (_WAITING, _USED, *_WATCHES)),
    places=(NavItem("/market", N_("Market"), "basket", 36, _WAITING.name, used=_USED.name),),
    work=_work,
    on_sync=_on_sync,
    duties=later("lichen.apps.market.expenses.reads:duties"),
    open_in_group=later("lichen.apps.market.matters:open_in_group"),
    open_with_member=later("lichen.apps.market.matters:open_with_member"),
    on_moving_away=later("lichen.apps.market.offers.departure:remove_offers"),
    circle_part=later("lichen.apps.market.circle_part:show_circle_part"),
    kept_pages=later("lichen.apps.market.expenses.pages.overview:kept_paths"),
    home_part=_home_part,
    composers=(
        Composer("/market/compose", N_("Lend or give"), "leaf", ("private circle", "circle chat")),
        Composer(
            "/market/expenses", N_("Split a bill"), "ticket", ("private circle", "circle chat")
        ),
        Composer(
            "/market/accounts/new",
            N_("New account for hours or money"),
            "basket",
            ("private circle",),
        ),
    ),
    kinds=(
        Kind(
            OFFER,
            N_("Offer or need"),
            title_of,
            _OFFER_CARD,
            offer_path,
            on_home=True,
            read=later("lichen.apps.market.lending.queries:read_card"),
            withheld=later("lichen.apps.market.offers.queries:withheld_numbers"),
            caption=later("lichen.apps.market.offers.wording:caption"),
        ),
        Kind(
            ENTRY,
            N_("Entry"),
            lambda _content: "",
            "market/bills/kind.html",
            on_home=True,  # only such a message can be the card of a post
            read=later("lichen.apps.market.bills.cards:read_card"),
            caption=later("lichen.apps.market.bills.wording:caption"),
        ),
        Kind(
            BILL,
            N_("Bill"),
            later("lichen.apps.market.expenses.wording:title_of"),
            "market/expenses/kind.html",
            on_home=True,  # only such a message can be the card of a post
            read=later("lichen.apps.market.expenses.cards:read_card"),
            caption=later("lichen.apps.market.expenses.wording:caption"),
        ),
        Kind("market/accept", N_("Deal"), title_of, path=deal_path),
    ),
)
