"""The app's items in Activity: news of deals, accounts and expenses, and strangers' proposals.

Activity is the page that lists what concerns the *owner*, this peer's user. Every page counts its
items, so ``items`` is called often, and must cost little for somebody who does not use the market.
Hence the early returns, and ``cached(peer, read, *basis)``, which calls ``read(peer)`` again only
if the *basis* or the people whom the owner knows have changed. Cached lists do not depend on the
time, and old news is cut from them afterwards.

A *request* is an account that an unknown person proposes, or a deal in which unknown people name
the owner as a witness. Activity lists these apart, under Requests, and they do not expire.
"""

import asyncio
from bisect import bisect_right
from operator import attrgetter

from lichen.apps.market.accounts import queries as accounts
from lichen.apps.market.accounts.news import PROPOSES, waiting_items
from lichen.apps.market.accounts.view import AccountsView
from lichen.apps.market.deals import queries as deals
from lichen.apps.market.deals.news import NAMES_WITNESS, news_of
from lichen.apps.market.expenses.view import ExpensesView, has_expenses
from lichen.apps.market.lending.news import hidden_offers, lapse_of
from lichen.apps.market.offers.content import DAY_MS
from lichen.apps.market.offers.scopes import read_scopes, scope_of
from lichen.apps.market.offers.view import CircleOffersView, OffersView
from lichen.apps.market.paths import account_path, deal_path
from lichen.sdk import ActivityItem, Peer, cached, network_of

NEWS_MS = 30 * DAY_MS
"""How long the news of a deal or of expenses is listed."""
EXPENSE_ITEMS_MAX = 400
"""The most items of expenses. Activity lists 500 of an app, and deals need room too."""
_TIME = attrgetter("at_ms")


async def items(peer: Peer, now_ms: float) -> list[ActivityItem]:
    """Return the news of each deal and of expenses, what waits in accounts, and the requests."""
    await peer.private.folded(
        AccountsView.name, deals.PRIVATE, CircleOffersView.name, ExpensesView.name
    )

    def recent_deals_and_requests() -> list[ActivityItem]:
        proposals_and_deals = accounts.proposals(peer), deals.my_deals(peer)
        # Without either, the only possible news is that a steward has hidden an offer of the owner.
        if not any(proposals_and_deals):
            is_anything_hidden = any(circle.hidden for circle in peer.circles.joined())
            if not is_anything_hidden:
                return []
        blocks = network_of(peer, peer.id).blocks
        offer_changes = (
            peer.views.changes(OffersView.name),
            peer.private.views.changes(CircleOffersView.name),
        )
        basis = *proposals_and_deals, blocks, offer_changes, peer.circles.version()
        all_items = cached(peer, _deal_news_and_requests, *basis)
        return [item for item in all_items if item.is_request or now_ms < item.at_ms + NEWS_MS]

    return await asyncio.to_thread(
        lambda: [
            *recent_deals_and_requests(),
            *waiting_items(peer),
            *_recent_expenses(peer, now_ms),
        ]
    )


def _recent_expenses(peer: Peer, now_ms: float) -> list[ActivityItem]:
    """Return the items of expenses that are younger than ``NEWS_MS``."""
    changes = peer.private.views.changes
    if not cached(peer, has_expenses, changes(ExpensesView.name)):
        return []
    basis = changes(ExpensesView.name), changes("groups"), peer.circles.version()
    news = cached(peer, _expense_items, *basis, network_of(peer, peer.id).hidden)
    return news[bisect_right(news, now_ms - NEWS_MS, key=_TIME) :]


def _expense_items(peer: Peer) -> list[ActivityItem]:
    """Return the newest items of expenses, the oldest of them first."""
    from lichen.apps.market.expenses.news import expense_items  # noqa: PLC0415 (only with a bill)

    return sorted(expense_items(peer), key=_TIME)[-EXPENSE_ITEMS_MAX:]


def _deal_news_and_requests(peer: Peer) -> list[ActivityItem]:
    """Return the requests, the latest news of each deal, and the owner's hidden offers."""
    # The time affects only how urgent a deal is, which the news does not use.
    cases = deals.my_cases(peer, now=0)
    blocks = network_of(peer, peer.id).blocks
    # A scope is a circle that lists offers. A public offer has none.
    scopes = read_scopes(peer)
    news = []
    for case in cases:
        if case.is_request:
            continue
        scope = scope_of(scopes, case.offer)
        # If a request has lapsed or a loan has lost its other party, as when the offer is withdrawn
        # or somebody has left, that is the news instead of the deal's last step.
        latest = lapse_of(peer, case, scope) or news_of(peer, case)
        # A block hides a person, not what becomes of a loan in a circle.
        if latest and (scope or latest.author not in blocks):
            news.append(latest)
    news += [item for scope in scopes for item in hidden_offers(peer, scope)]
    proposed = [
        (proposal.key, PROPOSES, proposal.name, account_path(proposal.key))
        for proposal in accounts.proposals(peer)
        if proposal.is_request
    ]
    proposed += [
        (case.deal.id, NAMES_WITNESS, case.deal.terms.title, deal_path(case.deal.id))
        for case in cases
        if case.is_request and case.deal.state != "cancelled"
    ]
    requests = [
        ActivityItem(
            id=key,
            message=key,
            author=stored.author,
            sentence=sentence,
            text=text,
            path=path,
            at_ms=stored.received_ms,
            is_private=True,
            is_request=True,
            kind="invitation",
        )
        for key, sentence, text, path in proposed
        if (stored := peer.log.get(key))
    ]
    return [*requests, *news]
