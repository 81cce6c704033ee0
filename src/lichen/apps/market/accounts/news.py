"""The items of accounts in Activity. Each is listed for as long as it waits for the owner."""

from collections.abc import Iterator

from lichen.apps.market.accounts import queries
from lichen.apps.market.accounts.rules import Account, Entry, added_up
from lichen.apps.market.accounts.view import AccountsView
from lichen.apps.market.amounts import phrase_of
from lichen.apps.market.app import account_path
from lichen.apps.market.bills.news import share_items
from lichen.apps.market.bills.queries import waiting_shares
from lichen.apps.market.members import left_ms
from lichen.sdk import ActivityItem, Peer, Stored, cached, network_of
from lichen.words import N_, Phrase

PROPOSES = N_("{name} proposes an account to you", name="{name}")
_LEFT = N_("{name} is no longer in the circle, and has an open balance", name="{name}")
_CLAIMS = N_("{name} asks you to confirm a payment", name="{name}")
_DISPUTES = N_("{name} disputes a payment", name="{name}")
_COUNTS = N_("{name} had already confirmed an entry that you withdrew, so it counts", name="{name}")


def waiting_items(peer: Peer) -> list[ActivityItem]:
    """Return what known people wait for in the owner's accounts. Blocking."""
    if not cached(peer, queries.has_any_account, peer.private.views.changes(AccountsView.name)):
        return []
    changes = [peer.private.views.changes(name) for name in (AccountsView.name, "groups")]
    blocks = network_of(peer, peer.id).blocks
    return cached(peer, _items, changes, blocks, queries.proposals(peer), peer.circles.version())


def _items(peer: Peer) -> list[ActivityItem]:
    blocks = network_of(peer, peer.id).blocks
    accounts = queries.accounts_of(peer)
    shares = [item for account in accounts for item in share_items(peer, account)]
    leavers = [item for account in accounts for item in _leavers(peer, account)]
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


def _leavers(peer: Peer, account: Account) -> Iterator[ActivityItem]:
    """Yield an item for each former member with whom the owner could settle a balance."""
    own = account.balances[peer.id]
    circle = peer.circles.get(account.circle) if account.circle and own else None
    if circle is None or account.lacks_minutes:
        return
    community = peer.circles.community(circle)
    if not community.is_here(peer.id):
        return
    for feed, balance in added_up(account.balances, community.replaced).items():
        if balance * own < 0 and community.member(feed).standing in {"left", "removed"}:
            at_ms = left_ms(community, feed)
            yield ActivityItem(
                id=f"left {account.id} {feed} {at_ms}",
                message=account.id,
                author=feed,
                sentence=_LEFT,
                text=account.title,
                path=account_path(account.id),
                at_ms=at_ms,
                is_private=True,
            )


def _causes(peer: Peer, account: Account) -> Iterator[tuple[Stored | None, Phrase, str]]:
    """Yield the message, the sentence and the text of each thing that needs an answer or a look."""
    if peer.id not in account.traders:
        # Agreeing to a share answers the proposal too.
        is_proposed = account.author in account.people and queries.waiting_in(peer, account)
        if is_proposed and not waiting_shares(peer, account):
            yield peer.log.get(account.id), PROPOSES, ""
        return
    blocks = network_of(peer, peer.id).blocks
    payments = (each for each in queries.to_confirm(peer, account) if not each.bill)
    for entry in (each for each in payments if not account.hindrance(each, peer.id)):
        note = "" if entry.author in blocks else entry.note
        yield peer.log.get(entry.id), _request(account, entry), note
    for each in queries.signed(peer, queries.own_disputed(peer, account)):
        entry = each.entry
        other = entry.payee if entry.payer == peer.id else entry.payer
        text = ": ".join(filter(None, (entry.note, "" if other in blocks else entry.reason)))
        yield peer.log.at(other, int(each.disputed)), _DISPUTES, text
    for each in queries.signed(peer, queries.own_withdrawn_late(peer, account)):
        entry = each.entry
        other = entry.payee if entry.payer == peer.id else entry.payer
        yield peer.log.at(other, int(each.confirmed)), _COUNTS, entry.note


def _request(account: Account, entry: Entry) -> Phrase:
    if entry.is_repayment:
        return N_(
            "{name} asks you to confirm that they paid you back {amount}",
            name="{name}",
            amount=phrase_of(account.amount(entry.amount)),
        )
    if entry.old_total is None or entry.new_total is None:
        return _CLAIMS
    return N_(
        "{name} asks you to confirm a correction from {old} to {new}",
        name="{name}",
        old=phrase_of(account.amount(entry.old_total)),
        new=phrase_of(account.amount(entry.new_total)),
    )
