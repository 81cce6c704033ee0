"""The app's items under Requests: accounts that unknown people propose, and deals to witness."""

import asyncio

from lichen.apps.market.accounts import queries as accounts
from lichen.apps.market.accounts.view import AccountsView
from lichen.apps.market.app import account_path, deal_path
from lichen.apps.market.deals import queries as deals
from lichen.apps.market.offers.view import OffersView
from lichen.sdk import ActivityItem, Peer, cached, network_of
from lichen.words import N_

_PROPOSES = N_("{name} proposes an account to you", name="{name}")
_NAMES = N_("{name} names you as the witness of a deal", name="{name}")


async def items(peer: Peer, _now_ms: float) -> list[ActivityItem]:
    """Return an item for each account and each deal that is a request from an unknown person."""
    await peer.private.folded(AccountsView.name, deals.PRIVATE)

    def read() -> list[ActivityItem]:
        basis = accounts.proposals(peer), deals.my_deals(peer), network_of(peer, peer.id).hidden
        return cached(peer, _items, *basis, peer.views.changes(OffersView.name))

    return await asyncio.to_thread(read)


def _items(peer: Peer) -> list[ActivityItem]:
    found = [
        (each.key, _PROPOSES, each.name, account_path(each.key))
        for each in accounts.proposals(peer)
        if each.is_request
    ]
    found += [
        (each.deal.id, _NAMES, each.deal.terms.title, deal_path(each.deal.id))
        for each in deals.my_cases(peer, 0)
        if each.is_request and each.deal.state != "cancelled"
    ]
    return [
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
