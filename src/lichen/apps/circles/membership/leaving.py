"""What a member would leave behind in a circle: promises, open polls and posts. Thread-safe.

It is shown before the *owner*, the person who uses this peer, leaves or moves away. Nothing is
published here. It covers the circle's whole *community*: the circle with those that it continues or
that continue it.

The owner may have been a member under *earlier keys*, such as that of a lost phone. Only the key
that signed a message can delete or withdraw it. So what an earlier key has left is listed apart:
the owner can only tell the others, or have the steward hide a post.

A ``Tally`` is a poll with its answers. A *promise* is an answer that commits its author to act: in
a pledge ("I will if others do"), a task, or a *slot* of a sign-up, such as a shift.
"""

from collections.abc import Collection, Sequence

from lichen.appkit.chat_hiding import hidden_in
from lichen.appkit.own_circles import own_earlier_keys
from lichen.appkit.own_posts import private_messages_of
from lichen.apps.circles import api, queries, rota, rules
from lichen.apps.circles.content import SignedAnswer
from lichen.apps.circles.expiry import STALE_MS
from lichen.apps.circles.membership.hiding import hiding_circle
from lichen.apps.circles.polls import moves
from lichen.apps.circles.polls.keep import is_live_claim
from lichen.apps.circles.rules import Tally
from lichen.feed.message import FeedId
from lichen.feed.posts import TYPE as POST
from lichen.sdk import Circle, Community, Opened, Peer
from lichen.sdk.web import read_entry, title_of

POSTS_MAX = 20
"""The newest posts of earlier keys that are quoted. The others are counted."""


def preview(peer: Peer, circle: Circle, left: Sequence[Circle], now_ms: float) -> api.Leaving:
    """Return what the owner would leave behind.

    ``left`` has the circles that the owner is about to leave, which differ between leaving and
    moving away. The present key's promises and questions are taken from these. Those of earlier
    keys are taken from all ``listed_circles`` of the community.
    """
    community = peer.circles.community(circle)
    ever_members = {feed for listed in listed_circles(community) for feed in listed.ever_members}
    earlier_keys = own_earlier_keys(peer, [circle]) & ever_members
    own_polls = polls_in(peer, left, now_ms)
    community_polls = polls_in(peer, listed_circles(community), now_ms) if earlier_keys else []
    promises = queries.select(peer, own_polls, "promises", now_ms)
    posts = _posts_of(peer, earlier_keys, circle.group) if earlier_keys and circle.group else []
    moderating = hiding_circle(peer, circle.readers) if posts else None
    return api.Leaving(
        circle=circle.id,
        is_deputy=community.latest.deputy == peer.id,
        # The page for moving away lists the owner's slots separately, with ``held_slots``.
        promises=[_matter(tally) for tally in promises if not tally.poll.kind.traits.has_slots],
        questions=_open_questions(own_polls, [peer.id], now_ms),
        earlier_keys=sorted(earlier_keys),
        earlier_promises=[
            _matter(tally)
            for tally in community_polls
            if _has_promised(peer, tally, earlier_keys, now_ms)
        ],
        earlier_questions=_open_questions(community_polls, earlier_keys, now_ms),
        earlier_posts=[
            api.Matter(post.stored.key, title_of(read_entry(post.stored, post.content)))
            for post in posts[:POSTS_MAX]
        ],
        earlier_post_count=len(posts),
        hiding_circle=moderating.id if moderating else None,
        hiding_steward=moderating.steward if moderating else None,
    )


def listed_circles(community: Community) -> list[Circle]:
    """Return a community's circles that have the same readers, the latest first.

    A continuation that was undone is not among them.
    """
    listed_ids = community.ids
    return [circle for circle in community.history if circle.id in listed_ids]


def polls_in(peer: Peer, circles: Sequence[Circle], now_ms: float) -> list[Tally]:
    """Return the recent polls of some circles, except those that a continuation has asked again."""
    tallies = (tally for circle in circles for tally in queries.in_circle(peer, circle, now_ms))
    return [tally for tally in tallies if not queries.asked_again(peer, tally)]


def held_slots(
    peer: Peer, tally: Tally, keys: Collection[FeedId], now_ms: float
) -> dict[str, set[int]]:
    """Return the indexes of the coming slots that some keys have or could still keep, by guest.

    A member can sign up a named guest. The name is empty for the member's own slots.
    """
    if not tally.poll.kind.traits.has_slots or tally.withdrawal:
        return {}
    held = [(answer, slot) for answer in tally.latest.answers for slot in rota.slots_of(answer)]
    # A slot from before the circle was continued, or the key replaced, has to be confirmed with a
    # new answer. That is possible while the slot has a free place.
    free = queries.free_places(tally)
    for slot, answers in moves.earlier_holders(peer, tally).items():
        held += [(answer, slot) for answer in answers if free[slot]]
    begun = rota.begun(tally.poll, now_ms)
    slots_by_guest: dict[str, set[int]] = {}
    for answer, slot in held:
        if answer.author in keys and slot not in begun:
            slots_by_guest.setdefault(answer.guest, set()).add(slot)
    return slots_by_guest


def _has_promised(peer: Peer, tally: Tally, keys: Collection[FeedId], now_ms: float) -> bool:
    """Return whether others may still expect what an earlier key has promised in a poll."""
    traits = tally.poll.kind.traits
    if not traits.is_promise or tally.withdrawal:
        return False
    if traits.has_slots:
        return bool(held_slots(peer, tally, keys, now_ms))
    # The owner has answered with the present key, and that answer is the one to go by.
    if queries.own_answer(tally, peer.id) is not None:
        return False
    answers = rules.latest_answers(
        answer for answer in tally.messages.answers if answer.author in keys
    )
    return any(_is_expected(tally, answer, now_ms) for answer in answers)


def _is_expected(tally: Tally, answer: SignedAnswer, now_ms: float) -> bool:
    """Return whether an answer to a pledge or a task is still to be carried out."""
    if answer.vote is None or answer.is_done:
        return False
    # Only tasks are on the board.
    if tally.poll.kind.traits.is_on_board:
        return is_live_claim(tally, answer, now_ms)
    # A pledge without a result may still be met, unless its deadline is long past.
    if tally.verdict is None:
        return tally.state == rules.OPEN and not queries.is_overdue(tally.poll, now_ms - STALE_MS)
    is_counted = any(counted.author == answer.author for counted in tally.count.answers)
    return tally.verdict.name == rules.MET and is_counted


def _open_questions(
    tallies: Sequence[Tally], askers: Collection[FeedId], now_ms: float
) -> list[api.Matter]:
    of_askers = (tally for tally in tallies if tally.poll.asker in askers)
    return [_matter(tally) for tally in of_askers if queries.is_open(tally, now_ms)]


def _matter(tally: Tally) -> api.Matter:
    """Return a poll's id and title, as the preview lists it."""
    return api.Matter(tally.poll.key, tally.shown_text.title)


def _posts_of(peer: Peer, keys: Collection[FeedId], group: str) -> list[Opened]:
    """Return the posts of some keys in a group, newest first, except deleted and hidden ones."""
    hidden = hidden_in(peer, group)
    posts = [
        opened
        for key in keys
        for opened in private_messages_of(peer, key)
        if opened.group == group and opened.content.get("type") == POST
        if not opened.is_deleted and opened.stored.key not in hidden
    ]
    return sorted(posts, key=lambda post: -post.stored.received_no)
