"""The shares that wait for the owner, as items in Activity. Call these functions in a thread."""

from collections.abc import Iterator

from lichen.apps.market.accounts.rules import Account
from lichen.apps.market.app import bill_path
from lichen.apps.market.bills import queries
from lichen.sdk import ActivityItem, Peer, network_of
from lichen.words import N_

_ASKS = N_("{name} asks you to agree to your share of a bill", name="{name}")


def share_items(peer: Peer, account: Account) -> Iterator[ActivityItem]:
    """Yield an item for each share. It is about the bill's card, so that one of them notifies."""
    blocks = network_of(peer, peer.id).blocks
    for share in queries.waiting_shares(peer, account):
        if stored := peer.log.get(share.id):
            yield ActivityItem(
                id=share.id,
                message=queries.first_share(peer, share.id),
                author=share.author,
                sentence=_ASKS,
                text=account.name if share.author in blocks else share.note,
                path=bill_path(share.id),
                at_ms=stored.received_ms,
                is_private=True,
                has_card=True,
            )
