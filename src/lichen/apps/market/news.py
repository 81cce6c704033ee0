"""The app's items in Activity: news of deals, accounts and expenses, and strangers' proposals."""

import asyncio
from bisect import bisect_right
from operator import attrgetter

from lichen.apps.market.accounts import queries as accounts
from lichen.apps.market.accounts.news import PROPOSES, waiting_items
from lichen.apps.market.accounts.view import AccountsView
from lichen.apps.market.app import account_path, deal_path
from lichen.apps.market.deals import queries as deals
from lichen.apps.market.deals.news import NAMES_WITNESS, news_of
from lichen.apps.market.expenses.view import ExpensesView, has_expenses
from lichen.apps.market.lending.news import hidden_offers, lapse_of
from lichen.apps.market.offers.content import DAY_MS
from lichen.apps.market.offers.scopes import read_scopes, scope_of
from lichen.apps.market.offers.view import CircleOffersView, OffersView
from lichen.sdk import ActivityItem, Peer, cached, network_of

NEWS_MS = 30 * DAY_MS
"""How long the news of a deal or of expenses is listed."""
EXPENSE_ITEMS_MAX = 400
"""The newest items of expenses. Activity lists 500 of an app, and deals need room too."""
_TIME = attrgetter("at_ms")


async def items(peer: Peer, now_ms: float) -> list[ActivityItem]:
    """Return the news of each deal and of expenses, what waits in accounts, and the requests."""
    await peer.private.folded(
        AccountsView.name, deals.PRIVATE, CircleOffersView.name, ExpensesView.name
    )

    def read() -> list[ActivityItem]:
        basis = accounts.proposals(peer), deals.my_deals(peer)
        if not any(basis) and not any(each.hidden for each in peer.circles.joined()):
            return []
        blocks = network_of(peer, peer.id).blocks
        changes = (
            peer.views.changes(OffersView.name),
            peer.private.views.changes(CircleOffersView.name),
        )
        found = cached(peer, _items, *basis, blocks, changes, peer.circles.version())
        return [each for each in found if each.is_request or now_ms < each.at_ms + NEWS_MS]

    return await asyncio.to_thread(
        lambda: [*read(), *waiting_items(peer), *_recent_expenses(peer, now_ms)]
    )


def _recent_expenses(peer: Peer, now_ms: float) -> list[ActivityItem]:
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


def _items(peer: Peer) -> list[ActivityItem]:
    cases = deals.my_cases(peer, 0)
    blocks = network_of(peer, peer.id).blocks
    scopes = read_scopes(peer)
    news = []
    for case in (each for each in cases if not each.is_request):
        scope = scope_of(scopes, case.offer)
        latest = lapse_of(peer, case, scope) or news_of(peer, case)
        # A block hides a person, not what becomes of a loan in a circle.
        if latest and (scope or latest.author not in blocks):
            news.append(latest)
    news += [item for each in scopes for item in hidden_offers(peer, each)]
    found = [
        (each.key, PROPOSES, each.name, account_path(each.key))
        for each in accounts.proposals(peer)
        if each.is_request
    ]
    found += [
        (each.deal.id, NAMES_WITNESS, each.deal.terms.title, deal_path(each.deal.id))
        for each in cases
        if each.is_request and each.deal.state != "cancelled"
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
        for key, sentence, text, path in found
        if (stored := peer.log.get(key))
    ]
    return [*requests, *news]
