"""The data of an export. Entries can be numerous, so the formats read them as they write."""

import asyncio
from collections.abc import Mapping

from msgspec import Struct

from lichen.apps.market.accounts import queries as accounts
from lichen.apps.market.accounts.rules import Account
from lichen.apps.market.deals import queries as deals
from lichen.apps.market.deals.rules import Deal
from lichen.apps.market.offers.content import Offer
from lichen.apps.market.offers.queries import own_offers, read_offers
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import Peer
from lichen.words import Words


class Records(Struct, frozen=True):
    """The owner's offers, deals and accounts, and the offers that these deals name."""

    peer: Peer
    words: Words
    offers: Mapping[MsgId, Offer]
    deals: list[Deal]
    accounts: list[Account]
    names: Mapping[FeedId, str]
    """Public names only: an export may be passed on."""

    def name(self, feed: FeedId) -> str:
        """Return a person's public name, or their id."""
        return self.names.get(feed) or feed


async def read_records(peer: Peer, words: Words, account: object = None) -> Records:
    """Return the data to export, with all accounts or only one. Raises ApiError."""
    await deals.folded(peer)
    await accounts.folded(peer)
    if account:
        kept = [await accounts.open_account(peer, account)]
    else:
        kept = await asyncio.to_thread(accounts.accounts_of, peer)
    offers, mine = await asyncio.to_thread(_offers_and_deals, peer)
    people = {peer.id, *(offer.author for offer in offers.values())}
    people.update((deal.other(peer.id) for deal in mine), *(each.balances for each in kept))
    names = {feed: face.public_name or "" for feed, face in (await peer.faces(people)).items()}
    return Records(peer, words, offers, mine, kept, names)


def _offers_and_deals(peer: Peer) -> tuple[dict[MsgId, Offer], list[Deal]]:
    mine = [deal for deal in deals.my_deals(peer) if deal.is_party(peer.id)]
    named = read_offers(peer, sorted({deal.terms.offer for deal in mine}))
    return {offer.id: offer for offer in own_offers(peer)} | named, mine
