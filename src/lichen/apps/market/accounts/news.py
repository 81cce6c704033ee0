"""The items of accounts in Activity, the page that lists news for this peer's owner.

An item is listed for as long as ``waiting_items`` returns it. There is one for a proposed account,
for an entry (a claimed payment) to confirm, for an own entry that is disputed or was withdrawn too
late, and for a former member with an open balance. The shares of bills get their items from
``bills/news.py``. The market's ``news.py`` passes them all on.

Sentences keep the placeholder ``{name}``, which Activity fills with the name of the item's author.
A block hides a person's items, except in the account of a circle, whose members must see the same
facts. There it hides the notes and reasons that the person wrote.
"""

from collections.abc import Iterator

from lichen.apps.market.accounts import queries
from lichen.apps.market.accounts.rules import Account, Entry, added_up
from lichen.apps.market.accounts.view import AccountsView
from lichen.apps.market.amounts import phrase_of
from lichen.apps.market.bills.news import share_items
from lichen.apps.market.bills.queries import waiting_shares
from lichen.apps.market.members import left_ms
from lichen.apps.market.paths import account_path
from lichen.sdk import ActivityItem, Peer, Stored, cached, network_of
from lichen.words import N_, Phrase

PROPOSES = N_("{name} proposes an account to you", name="{name}")
_HAS_LEFT = N_("{name} is no longer in the circle, and has an open balance", name="{name}")
_CLAIMS = N_("{name} asks you to confirm a payment", name="{name}")
_DISPUTES = N_("{name} disputes a payment", name="{name}")
_WITHDRAWN_TOO_LATE = N_(
    "{name} had already confirmed an entry that you withdrew, so it counts", name="{name}"
)


def waiting_items(peer: Peer) -> list[ActivityItem]:
    """Return the items of all the owner's accounts. Blocking.

    Proposals by people whom the owner does not know are left out; they are listed under Requests.
    """
    # Every page counts the items of Activity. ``cached`` calls its function again only when the
    # further arguments, or the people whom the owner knows, have changed.
    if not cached(peer, queries.has_any_account, peer.private.views.changes(AccountsView.name)):
        return []
    changes = [peer.private.views.changes(name) for name in (AccountsView.name, "groups")]
    blocks = network_of(peer, peer.id).blocks
    return cached(peer, _items, changes, blocks, queries.proposals(peer), peer.circles.version())


def _items(peer: Peer) -> list[ActivityItem]:
    blocks = network_of(peer, peer.id).blocks
    accounts = queries.accounts_of(peer)
    shares = [item for account in accounts for item in share_items(peer, account)]
    leavers = [item for account in accounts for item in _leaver_items(peer, account)]
    requests = [
        ActivityItem(
            id=cause.key,
            message=cause.key,
            author=cause.author,
            sentence=sentence,
            text=text or account.title,
            path=account_path(account.id),
            at_ms=cause.received_ms,
            is_private=True,
        )
        for account in accounts
        for cause, sentence, text in _causes(peer, account)
        if cause and cause.author != peer.id and (account.circle or cause.author not in blocks)
    ]
    return [*shares, *leavers, *requests]


def _leaver_items(peer: Peer, account: Account) -> Iterator[ActivityItem]:
    """Yield an item for each former member with whom the owner could settle a balance.

    Only the account of a circle has such items, and only while the owner is in the circle.
    """
    own_balance = account.balances[peer.id]
    circle = peer.circles.get(account.circle) if account.circle and own_balance else None
    if circle is None or account.lacks_minutes:
        return
    community = peer.circles.community(circle)
    if not community.is_here(peer.id):
        return
    # A community is a circle with its continuations by deputies. All keys of a person count as one
    # here.
    for feed, balance in added_up(account.balances, community.replaced).items():
        has_opposite_sign = balance * own_balance < 0
        if has_opposite_sign and community.member(feed).standing in {"left", "removed"}:
            at_ms = left_ms(community, feed)
            yield ActivityItem(
                # With the time in the id, somebody who returns and leaves again is news again.
                id=f"left {account.id} {feed} {at_ms}",
                message=account.id,
                author=feed,
                sentence=_HAS_LEFT,
                text=account.title,
                path=account_path(account.id),
                at_ms=at_ms,
                is_private=True,
            )


def _causes(peer: Peer, account: Account) -> Iterator[tuple[Stored | None, Phrase, str]]:
    """Yield the message, the sentence and the text of each thing that needs the owner.

    The message is the one that caused the news, or None if it is not stored. An empty text stands
    for the account's title.
    """
    # An owner who neither takes part nor has a balance hears only of the proposal.
    if peer.id not in account.traders:
        # Agreeing to a share answers the proposal too, so a waiting share is the only item.
        is_proposed = account.author in account.people and queries.waiting_in(peer, account)
        if is_proposed and not waiting_shares(peer, account):
            yield peer.log.get(account.id), PROPOSES, ""
        return
    blocks = network_of(peer, peer.id).blocks
    for entry in queries.to_confirm(peer, account):
        # A share has an item of its own, and an entry with a hindrance cannot be confirmed.
        if entry.bill or account.hindrance(entry, peer.id):
            continue
        note = "" if entry.author in blocks else entry.note
        yield peer.log.get(entry.id), _confirmation_sentence(account, entry), note
    # ``disputed`` and ``confirmed`` are the sequences of the answers in the other person's feed.
    for signed in queries.signed(peer, queries.own_disputed(peer, account)):
        entry = signed.entry
        other = entry.payee if entry.payer == peer.id else entry.payer
        reason = "" if other in blocks else entry.reason
        text = ": ".join(filter(None, (entry.note, reason)))
        yield peer.log.at(other, int(signed.disputed)), _DISPUTES, text
    for signed in queries.signed(peer, queries.own_withdrawn_late(peer, account)):
        entry = signed.entry
        other = entry.payee if entry.payer == peer.id else entry.payer
        yield peer.log.at(other, int(signed.confirmed)), _WITHDRAWN_TOO_LATE, entry.note


def _confirmation_sentence(account: Account, entry: Entry) -> Phrase:
    if entry.is_repayment:
        return N_(
            "{name} asks you to confirm that they paid you back {amount}",
            name="{name}",
            amount=phrase_of(account.amount(entry.amount)),
        )
    # Only a correction has totals, and not one that an older version wrote.
    if entry.old_total is None or entry.new_total is None:
        return _CLAIMS
    return N_(
        "{name} asks you to confirm a correction from {old} to {new}",
        name="{name}",
        old=phrase_of(account.amount(entry.old_total)),
        new=phrase_of(account.amount(entry.new_total)),
    )
