"""Moves to new identities: listing claims, answering them, and their items in Activity.

Somebody who has a new key publishes a *claim* in the new feed: "I was this old id". The old key may
sign it, but a thief of that key can do so too. So nobody is switched automatically: the owner of
this peer accepts or dismisses each claim. A ``Succession`` is an old id with the claims to it.

The owner's answer is stored as a *fact*, an encrypted message to themselves, named ``OLD NEW``.
Accepting also follows the new id, unfollows the old one, and copies a private name and a mute. It
is only as public as the owner's *ties* to the two ids, their latest follow, unfollow or block:
otherwise it would reveal a private one.

An answer is one transaction. Its fact lists what accepting changed, and undoing reverts those
changes that the owner has not changed again.

The methods are ``social.moves`` and ``social.answerMove``, which ``pages/moves.py`` also calls.
"""

import asyncio

from lichen.appkit.blocks import ContactMessage, Content, own_contacts
from lichen.appkit.readers import circles_to_remove_from
from lichen.apps.social.api import AnswerMove, ListMoves, MoveAnswered
from lichen.apps.social.publish import check_id
from lichen.feed.moves import encode_answer
from lichen.people.abouts import encode_follow, encode_profile, encode_unfollow
from lichen.people.mutes import PERSON_FACT
from lichen.people.network import MOVE_FACT
from lichen.people.view import MovesView, PrivateNamesView
from lichen.sdk import (
    BLOCKS,
    ActivityItem,
    ApiError,
    FactsView,
    FeedId,
    JsonValue,
    Peer,
    SocialNetwork,
    Succession,
    cached,
    feed_mark,
    is_feed_id,
    method_table,
    names_of,
    network_of,
    successions,
    successions_around,
)
from lichen.sdk.web import segment_of
from lichen.words import N_

VIEWS = (MovesView.name, "revisions", "contacts")
"""The views that claims depend on. A claim is withdrawn by deleting it: a revision."""

# Activity fills in ``{name}`` later, so the placeholder is passed on as its own value.
_HIDDEN = N_("{name} claims to be the new identity of somebody you block or mute", name="{name}")
_OWN = N_("{name} claims to be your new identity", name="{name}")
_KNOWN = N_("{name} claims to be the new identity of somebody you know", name="{name}")
_SENTENCES = {"own": _OWN, "earlier": _OWN, "blocked": _HIDDEN, "muted": _HIDDEN, "other": _KNOWN}
"""The sentence for each ``Succession.tie``. "earlier" is an id that the owner has left."""
_OWN_SIGNED = N_("Your secret key has named {name} as your new identity", name="{name}")


async def list_moves(peer: Peer, request: ListMoves) -> list[Succession]:
    """Return the claims around one feed, or all that concern the owner."""
    await peer.folded(*VIEWS)
    if request.id is None:
        return await asyncio.to_thread(_concerning_owner, peer)
    feed = _check_feed_id(request.id)
    return await asyncio.to_thread(
        lambda: successions_around(peer, network_of(peer, peer.id), feed)
    )


def _concerning_owner(peer: Peer) -> list[Succession]:
    """Return the claims to the owner's ids, and to those that they know, block or mute.

    Ids whose successor the owner has accepted are included too.
    """
    network = network_of(peer, peer.id)
    old_ids = {*network.mine, *network.blocks, *network.choices.people, *network.successors}
    # A member whose key the steward has replaced is no longer among the known people.
    old_ids.update(peer.known(), *(circle.ever_members for circle in peer.circles.joined()))
    return successions(peer, network, sorted(old_ids))


async def answer_move(peer: Peer, request: AnswerMove) -> MoveAnswered:
    """Accept or dismiss a claim, or undo that. Raises ApiError."""
    old = _check_feed_id(request.old)
    new = _check_feed_id(request.new)
    await peer.folded(*VIEWS)
    await peer.private.folded("private", FactsView.name, PrivateNamesView.name)
    contents = await asyncio.to_thread(_answer_contents, peer, old, new, request.answer)
    if contents and not request.dry_run:
        await peer.publish(contents)
        await peer.private.folded(FactsView.name, PrivateNamesView.name)
    circles = []
    if request.answer == "accept":
        # The caller is told where the owner, as a circle's steward, can shut the old key out.
        await peer.circles.folded()
        circles = await asyncio.to_thread(circles_to_remove_from, peer, old)
    is_public = any("recps" not in content for content in contents)
    return MoveAnswered(contents, is_public, [circle.id for circle in circles])


def _answer_contents(peer: Peer, old: FeedId, new: FeedId, answer: str) -> list[Content]:
    """Return what an answer publishes; nothing if it is in effect already. Raises ApiError."""
    network = network_of(peer, peer.id)
    facts = peer.private.facts
    name = f"{old} {new}"
    accepted = network.successors.get(old)
    # The old id is the owner's, or one from which the owner has moved. Somebody else's claim to it
    # can be dismissed but not accepted, and the owner's own move cannot be answered at all.
    is_own = peer.id in {old, network.latest(old)}
    if new == peer.id or (is_own and (answer == "accept" or new == accepted)):
        raise ApiError("refused", N_("This claim is about your own identity."))
    if answer == "undo":
        fact = facts.get(MOVE_FACT, name)
        if not isinstance(fact, dict):
            return []
        return [*_undo_contents(peer, network, old, new, fact), facts.encode(MOVE_FACT, name, None)]
    is_already = accepted == new if answer == "accept" else (old, new) in network.dismissed
    if is_already:
        return []
    moves = successions(peer, network, [old], with_new=new)
    if not any(claim.new == new for move in moves for claim in move.claims):
        raise _missing_claim_error(peer, network, new)
    if answer == "dismiss" and accepted != new:
        return [facts.encode(MOVE_FACT, name, {"state": "dismissed"})]
    # This refuses to dismiss an accepted claim, to accept a second successor, and to close a loop.
    if accepted or network.latest(new) == old:
        raise ApiError("refused", N_("This contradicts a move that you accepted. Undo that first."))
    if new in network.blocks:
        raise ApiError("refused", N_("You block the new identity. Unblock it first."))
    changes = _accept_contents(peer, network, old, new)
    value: JsonValue = {"state": "accepted", "changed": [*changes]}
    return [*changes.values(), facts.encode(MOVE_FACT, name, value)]


def _missing_claim_error(peer: Peer, network: SocialNetwork, new: FeedId) -> ApiError:
    """Return the error for a claim that is not stored here.

    A claim is a message of the new feed, so if that feed is missing, the hint says how to get it.
    """
    if peer.log.received(new):
        return ApiError("not-found", N_("There is no such claim here. It may have been withdrawn."))
    if new in network.blocks:
        hint = N_("You block the new identity. Unblock it first.")
    elif new in network.follows:
        hint = N_("Connect to somebody who has its messages, or ask for a friend link.")
    else:
        hint = N_(
            "Follow it, which is public, and try again once its messages have arrived: {command}",
            command=f"lichen follow {new}",
        )
    return ApiError("not-found", N_("No message of the new identity is here yet."), hint)


def _accept_contents(
    peer: Peer, network: SocialNetwork, old: FeedId, new: FeedId
) -> dict[str, Content]:
    """Return the contents that accept a claim, each under the name that undoing looks up."""
    ties = _latest_ties(peer, old, new)
    names = peer.private_names()
    facts = peer.private.facts
    is_old_private = old in ties and ties[old].is_private
    is_private = is_old_private or (new in network.follows and ties[new].is_private)
    changes = {}
    if new not in network.follows:
        changes["follow"] = _addressed(peer, encode_follow(new), is_private)
    if old in network.follows:
        changes["unfollow"] = _addressed(peer, encode_unfollow(old), is_old_private)
    if not is_private:
        changes["answer"] = encode_answer(old, new, is_accepted=True)
    if old in names and new not in names:
        name_content = encode_profile(new, {"name": names[old]})
        changes["name"] = _addressed(peer, name_content, is_private=True)
    if old in network.choices.people and new not in network.choices.people:
        changes["mute"] = facts.encode(PERSON_FACT, new, facts.get(PERSON_FACT, old))
    return changes


def _undo_contents(
    peer: Peer, network: SocialNetwork, old: FeedId, new: FeedId, fact: Content
) -> list[Content]:
    """Return the contents that revert what ``fact`` lists as changed, where it is still so.

    A dismissal has changed nothing. The caller deletes the fact itself.
    """
    ties = _latest_ties(peer, old, new)
    names = peer.private_names()
    facts = peer.private.facts
    listed = fact.get("changed")
    changed = listed if isinstance(listed, list) else []
    contents = []
    if "follow" in changed and new in network.follows:
        contents.append(_addressed(peer, encode_unfollow(new), ties[new].is_private))
    if "unfollow" in changed and old in ties and old not in network.follows | network.blocks:
        contents.append(_addressed(peer, encode_follow(old), ties[old].is_private))
    # The view is asked, and not ``changed``. If the owner has moved since, the fact was copied to
    # their new feed, but that feed has published no answer to withdraw.
    if peer.views.read(
        "SELECT 1 FROM move_answers WHERE old = ? AND author = ? AND new = ?",
        (old, feed_mark(peer.id), new),
    ):
        contents.append(encode_answer(old, new, is_accepted=False))
    if "name" in changed and new in names and names[new] == names.get(old):
        contents.append(_addressed(peer, encode_profile(new, {"name": None}), is_private=True))
    if "mute" in changed and facts.get(PERSON_FACT, new) == facts.get(PERSON_FACT, old):
        contents.append(facts.encode(PERSON_FACT, new, None))
    return contents


def _latest_ties(peer: Peer, *feeds: FeedId) -> dict[FeedId, ContactMessage]:
    """Return the owner's latest follow or unfollow of each feed, or else the latest block."""
    # Blocks are sorted first, so that any other contact message replaces them in the dict.
    contacts = sorted(own_contacts(peer, feeds), key=lambda contact: contact.value != BLOCKS)
    return {contact.target: contact for contact in contacts}


def _addressed(peer: Peer, content: Content, is_private: bool) -> Content:
    """Return a content, addressed to the owner alone if ``is_private``; it is then encrypted."""
    return {**content, "recps": [peer.id]} if is_private else content


def _check_feed_id(text: str) -> FeedId:
    return FeedId(check_id(text, is_feed_id, N_("feed")))


async def activity(peer: Peer, _now_ms: float) -> list[ActivityItem]:
    """Return the app's items for Activity, the page of what is new for the owner.

    These are the most credible open claim for each old id, and at most one by each new id.
    """
    await peer.folded(*VIEWS)
    # The items are computed again only if one of these, or the network, has changed.
    changes = [*map(peer.views.changes, VIEWS), peer.circles.version(), peer.known()]
    return await asyncio.to_thread(
        lambda: cached(peer, _activity_items, network_of(peer, peer.id), changes)
    )


def _activity_items(peer: Peer) -> list[ActivityItem]:
    network = network_of(peer, peer.id)
    items = dict[FeedId, ActivityItem]()
    known = peer.known() - network.hidden
    # If one feed claims several ids, the owner's counts first, and then one that signed.
    moves = sorted(
        _concerning_owner(peer), key=lambda move: (move.old != peer.id, -move.signed_count)
    )
    for move in moves:
        for claim in move.claims:
            # The owner's present or earlier key has signed the claim, so it may have been stolen.
            is_alarm = move.tie in {"own", "earlier"} and claim.is_signed
            # Anybody can claim anything, so a stranger's claim is otherwise not reported.
            # ``is_near``: the new id is not hidden, and the owner or one of their follows accepts
            # or follows it. A follow by the old id does not count.
            is_due = claim.state == "open" and (claim.is_near or claim.new in known or is_alarm)
            is_new = claim.new != peer.id and claim.new not in items
            if is_due and is_new and claim.key and (stored := peer.log.get(claim.key)):
                items[claim.new] = ActivityItem(
                    id=f"move {move.old} {claim.new}",
                    message=stored.key,
                    author=claim.new,
                    sentence=_OWN_SIGNED if is_alarm else _SENTENCES[move.tie],
                    text=names_of(peer, peer.id, [move.old], is_public=True).get(move.old, ""),
                    path=f"/people/{segment_of(claim.new)}#moves",
                    at_ms=stored.received_ms,
                )
                break  # the claims are in order of credibility
    return [*items.values()]


METHODS = method_table(list_moves, answer_move)
