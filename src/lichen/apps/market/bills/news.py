"""The shares of bills that wait for the owner, as items in Activity, the page of news.

A *share* is an entry in an account that asks one person for their part of a bill. The *owner* is
this peer's user. ``accounts/news.py`` calls ``share_items``, in a thread, and an item is listed for
as long as it is returned. Activity fills ``{name}`` with the name of the item's author.
"""

from collections.abc import Iterator

from lichen.apps.market.accounts.rules import Account
from lichen.apps.market.bills import queries
from lichen.apps.market.paths import bill_path
from lichen.sdk import ActivityItem, Peer, network_of
from lichen.words import N_

_ASKS = N_("{name} asks you to agree to your share of a bill", name="{name}")


def share_items(peer: Peer, account: Account) -> Iterator[ActivityItem]:
    """Yield an item for each share in an account that the owner has not answered."""
    blocks = network_of(peer, peer.id).blocks
    for share in queries.waiting_shares(peer, account):
        if stored := peer.log.get(share.id):
            yield ActivityItem(
                id=share.id,
                # The bill's post in the chat has the first share as its card. A post whose card is
                # the message of an item does not notify, so the owner is notified once.
                message=queries.first_share(peer, share.id),
                author=share.author,
                sentence=_ASKS,
                # In a circle's account the share of a blocked person is listed, but not their note.
                text=account.name if share.author in blocks else share.note,
                path=bill_path(share.id),
                at_ms=stored.received_ms,
                is_private=True,
                # Activity draws the bill's card, with its buttons, in place of the text.
                has_card=True,
            )
