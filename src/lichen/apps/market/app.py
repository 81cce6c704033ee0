"""The market app: the views, methods and pages of its parts.

The peer loads ``APP``, the declaration at the end. Each *part* is a subpackage: offers, the deals
about them, mutual credit accounts, the bills that are split within an account, a private circle's
expenses (whose bills need no account), and exports. ``lending`` has the pages for offers and deals
within a circle. The README says more.

This module is imported whether or not the *owner*, the peer's user, uses the market. So it refers
to most of the parts through ``later``, which imports on first use, and the hooks that run for
common pages look into the tables first. A *view* is a set of tables built from the log; a private
one has decrypted messages. A ``Watch`` is a query that an open page runs again.
"""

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
from lichen.apps.market.paths import deal_path, expense_path, offer_path
from lichen.sdk import App, Composer, JsonValue, Kind, NavItem, Opened, Peer, cached, later
from lichen.sdk.web import Shown, Visit, Watch
from lichen.words import N_

PARTS = ("offers", "deals", "accounts", "bills", "expenses", "export")
"""The parts that have both methods and pages. ``lending`` has only pages."""
_WATCHED_PARTS = ("offers", "deals", "accounts", "bills", "expenses", "lending")
"""The parts whose pages declare ``WATCHES``."""


def _import_all(name: str, parts: tuple[str, ...] = PARTS) -> list[Any]:
    """Return the value ``name``, given as ``module:NAME``, from each of the parts."""
    return [resolve_name(f"lichen.apps.market.{part}.{name}") for part in parts]


def _private_path(peer: Peer, opened: Opened) -> str | None:
    """Return the page to which links to a decrypted message lead; None if the market has none."""
    if opened.group and opened.content.get("type") == OFFER:
        return offer_path(opened.stored.key)
    if opened.group and opened.content.get("type") in ExpensesView.types:
        return expense_path(opened.stored.key)
    finders = _import_all("pages:path_of_message", ("deals", "accounts"))
    return next(filter(None, (find(peer, opened) for find in finders)), None)


def _purpose_of(content: Mapping[str, JsonValue]) -> Purpose:
    """Say whether a content may be encrypted for a key that its person has moved away from.

    A thief may have such a key. A ``continuation`` only gets a warning, so that running loans and
    debts can be settled. The rest is refused, unless the user insists with ``anyway``: a share of a
    bill begins something new, and the note of a step in a deal may hold an address or a door code.
    """
    if "account" in content and "bill" not in content:
        return "continuation"
    if "deal" in content:
        return "note" if content.get("text") else "continuation"
    return "beginning"


async def _count_waiting(visit: Visit) -> int:
    """Return the number for the menu: the sum of the watches ``market.PART.waiting``."""
    counts = [await watch.function(visit) for watch in _WATCHES if watch.name.endswith(".waiting")]
    return sum(counts)


async def _count_use(visit: Visit) -> int:
    """Return 1 if the owner has made an offer, a step in a deal or an account, else 0.

    Until then the menu hides the market, unless it is switched on in Settings.
    """
    peer = visit.peer
    # A row has no ``received_no`` if only a later message about the offer is stored.
    offer = "SELECT 1 FROM market_offers WHERE author = ? AND received_no IS NOT NULL LIMIT 1"
    step = "SELECT 1 FROM market_deal_steps WHERE author = ? LIMIT 1"
    account = "SELECT 1 FROM market_limits WHERE member = ? LIMIT 1"
    public = peer.views
    private = peer.private.views
    private_step = sql_for(step, is_public=False)
    queries = (
        (public, offer),
        (public, step),
        (private, offer),
        (private, private_step),
        (private, account),
    )
    return int(any(views.read(sql, (peer.id,)) for views, sql in queries))


async def _home_part(visit: Visit) -> Shown | None:
    """Return the section of Home with open expenses and waiting bills; None without any.

    While the tables have no bills or repayments, their modules are not even imported.
    """
    private = visit.peer.private
    await private.folded(AccountsView.name)
    changes = private.views.changes(AccountsView.name), private.views.changes(ExpensesView.name)
    may_have_cards, may_have_expenses = cached(visit.peer, _may_have_parts, changes)
    part: Shown | None = await _show_bills(visit) if may_have_cards else None
    if may_have_expenses:
        part = await _add_expenses(visit, part)
    return part


def _may_have_parts(peer: Peer) -> tuple[bool, bool]:
    """Return whether Home may have cards of accounts, and whether it may have rows of expenses.

    A card is for a share of a bill, or for a repayment that the owner has yet to answer.
    """
    # The condition is true for every row. It makes SQLite use the key, since no query may scan.
    any_share = "SELECT 1 FROM market_shares WHERE author > ''"
    # Whoever gets a repayment is the payer of its entry. State 0 is "claimed": not answered yet.
    repaid = "SELECT 1 FROM market_entries WHERE payer = ? AND is_repayment AND state = 0"
    cards = peer.private.views.read(f"{any_share} UNION ALL {repaid} LIMIT 1", (peer.id,))
    return bool(cards), has_expenses(peer)


@asynccontextmanager
async def _work(peer: Peer) -> AsyncIterator[None]:
    """While the peer runs, do in the background what ``_on_sync`` does once."""
    async with _replication.replicate_while_running(peer), _reads.tell_while_running(peer):
        yield


async def _on_sync(peer: Peer) -> object:
    """Request the feeds that open balances and deals need, and announce support for expenses.

    The announcement goes to each circle in which a bill waits for it, since the owner's share does
    not count before. ``lichen sync`` starts no ``_work``, and calls this until the result repeats.
    """
    return await _replication.request_feeds(peer), await _reads.tell_on_sync(peer)


_PAGES = later(lambda: tuple(chain(*_import_all("pages:PAGES", (*PARTS, "lending")))))
_WATCHES = later(lambda: tuple(chain(*_import_all("pages:WATCHES", _WATCHED_PARTS))))
_show_bills = later("lichen.apps.market.bills.pages:show_home_part")
_add_expenses = later("lichen.apps.market.circle_part:add_expenses_to_home")
_replication = later("lichen.apps.market.replication")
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
    # By default all pages are private too, but a token without access to private data is then
    # refused their JSON forms outright. With a list, it can still read those of public offers.
    private_pages=later(lambda: tuple(page.path for page in _PAGES)),
    private_path=_private_path,
    purpose_of=_purpose_of,
    activity=later("lichen.apps.market.news:items"),
    ties=later("lichen.apps.market.ties:ties_with"),
    watches=later(lambda: (_WAITING, _USED, *_WATCHES)),
    # The entry of the menu. ``watch`` gives the number beside it.
    places=(
        NavItem("/market", N_("Market"), "basket", rank=36, watch=_WAITING.name, used=_USED.name),
    ),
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
    # How messages of these types are shown outside the market's pages. A post in a chat can name a
    # message as its card, but only if the kind has ``on_home``.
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
            on_home=True,
            read=later("lichen.apps.market.bills.cards:read_card"),
            caption=later("lichen.apps.market.bills.wording:caption"),
        ),
        Kind(
            BILL,
            N_("Bill"),
            later("lichen.apps.market.expenses.wording:title_of"),
            "market/expenses/kind.html",
            on_home=True,
            read=later("lichen.apps.market.expenses.cards:read_card"),
            caption=later("lichen.apps.market.expenses.wording:caption"),
        ),
        Kind("market/accept", N_("Deal"), title_of, path=deal_path),
    ),
)
