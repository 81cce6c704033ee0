"""What pages and methods say about the balances of replaced keys. It changes no balance.

A circle's steward can admit a member's new key in place of the old one, and records that in the
circle's *minutes*. The old key's balance is *carried* into that of the new key once the minutes of
the account's own circle have replaced it, and the new key has agreed to the account.
``rules.carriers`` decides that.

A *continuation* is a new circle that carries on an earlier one, started by its deputy or by an
ordinary member. Accounts stay with the earlier circle. A key that only a continuation has replaced
leaves its balance *stranded*: a continuation can be undone, so it moves no balance. A *community*
is a circle with its continuations by deputies.

The *owner* is the person whose key this peer holds. Call the synchronous functions in a thread.
"""

import asyncio
from collections.abc import Collection
from decimal import Decimal

from lichen.appkit.own_circles import own_earlier_keys
from lichen.apps.market.accounts import queries
from lichen.apps.market.accounts.rules import Account, CreditState, ReplacedCreditor
from lichen.apps.market.members import plain_names_in
from lichen.sdk import Circle, FeedId, Peer


def own_old_balance(peer: Peer, account: Account) -> Decimal:
    """Return the total of the owner's earlier keys that the owner's balance does not include.

    A carried key adds nothing, because its own balance is zero.
    """
    circle = peer.circles.get(account.circle) if account.circle else None
    return account.total_of(own_earlier_keys(peer, [circle] if circle else []))


def with_accounts_of_old_keys(peer: Peer, accounts: list[Account]) -> list[Account]:
    """Return ``accounts``, and then the others in which an earlier own key has a balance.

    Those are searched for in the groups of the owner's circles.
    """
    circles = peer.circles.current()
    if not own_earlier_keys(peer, circles):
        return accounts
    listed_ids = {account.id for account in accounts}
    groups = dict.fromkeys(circle.group for circle in circles if circle.group)
    in_groups = (account for group in groups for account in queries.accounts_in_group(peer, group))
    others = (account for account in in_groups if account.id not in listed_ids)
    return [*accounts, *(account for account in others if own_old_balance(peer, account))]


def is_of_old_circle(peer: Peer, account: Account) -> bool:
    """Return whether a deputy's continuation has taken the place of an account's circle."""
    circle = peer.circles.get(account.circle) if account.circle else None
    return circle is not None and peer.circles.is_continued(circle)


def replaced_in_continuations(peer: Peer, account: Account) -> dict[FeedId, FeedId]:
    """Return an account's keys that a continuation has replaced, each with the newest key."""
    if account.circle is None:
        return {}
    replaced: dict[FeedId, FeedId] = {}
    # The account's own community learns nothing from an ordinary member's continuation. So search
    # the owner's communities for those that have the account's circle in their history.
    for community in map(peer.circles.community, peer.circles.current()):
        if any(circle.id == account.circle for circle in community.history):
            replaced |= community.replaced
    # A key may have been replaced twice: first in the account's circle, then in a continuation.
    return {
        feed: newest
        for feed in account.balances
        if (newest := replaced.get(account.replaced.get(feed, feed)))
    }


def stranded_keys(peer: Peer, account: Account) -> dict[FeedId, FeedId]:
    """Return the keys whose balance is stranded, each with the person's newest key."""
    replaced = replaced_in_continuations(peer, account)
    return {old: newest for old, newest in replaced.items() if account.balances[old]}


def circles_before(peer: Peer, circle: Circle) -> tuple[Circle, ...]:
    """Return the earlier circles that a circle continues, whoever started the continuation."""
    community = peer.circles.community(circle)
    return (*community.before(circle), *community.origins)


def leaves_balances_behind(peer: Peer, circle: Circle) -> bool:
    """Return whether a circle continues one in whose account a balance is stranded."""
    if not peer.circles.community(circle).replaced:
        return False
    accounts = (
        account
        for old in circles_before(peer, circle)
        for account in queries.accounts_in_group(peer, old.readers)
        if account.circle == old.id
    )
    return any(stranded_keys(peer, account) for account in accounts)


async def replaced_creditors(
    peer: Peer, account: Account, recipients: Collection[FeedId]
) -> list[ReplacedCreditor]:
    """Return the replaced keys of those whom the owner could pay back, to warn about them.

    Only the steward's word shows that two keys are one person's, so an impostor could be paid. The
    warning covers the ``recipients`` of the owner's proposed payments and, if the owner has a debt,
    everybody with a positive balance.
    """
    has_debt = account.balances.get(peer.id, 0) < 0
    if account.circle is None or not (has_debt or recipients):
        return []

    def could_be_paid(old: FeedId) -> bool:
        is_creditor = account.balances[account.holder_of(old)] > 0
        return (has_debt and is_creditor) or account.replaced.get(old, old) in recipients

    stranded = await asyncio.to_thread(stranded_keys, peer, account)
    # ``to_carry`` has the replaced keys whose new key has not agreed to the account yet.
    creditors = [
        (old, new)
        for old, new in (account.carried | account.to_carry | stranded).items()
        if could_be_paid(old) and peer.id not in (old, new)
    ]
    if not creditors:
        return []
    old_keys, new_keys = zip(*creditors, strict=True)
    new_names = await plain_names_in(peer, account.circle, new_keys)
    # The circle is not passed here. Within it, an old key is shown with the name of the new one,
    # which an impostor would choose.
    old_faces = await peer.faces(old_keys, unpictured=old_keys, is_private=True)

    def state_of(old: FeedId, new: FeedId) -> CreditState:
        if old in account.carried:
            return "carried"
        # A new key that is not among the account's people cannot agree to it.
        return "waiting" if old not in stranded and new in account.people else "stranded"

    return [
        ReplacedCreditor(
            old=old,
            new=new,
            old_name=old_faces[old].name or "",
            new_name=new_names[new],
            state=state_of(old, new),
        )
        for old, new in creditors
    ]
