"""The pages of people: lists, profiles, the profile form, following and blocking.

A person is a feed, and a *face* is the name and picture that the owner sees for one. A *circle* is
a set of people who decide together, and a *fellow* is another member of one of the owner's. A
*hosted* owner's peer runs on somebody else's computer, the *host*.

Some people use only private circles, and have the setting "Public network" off. For them, a
fellow's profile leads to its page in the circle, and blocks are private: encrypted to the owner
alone.

A script can ask for a page's data as JSON, its *twin*. It gets nothing from ``template_only``. The
lists and profiles are read by ``queries/``, and the forms publish through the app's methods.
"""

import asyncio
import hashlib
import re
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress

import msgspec

from lichen.appkit.blocks import block_contents, cut_off_by_block, own_contacts, unblock_contents
from lichen.appkit.mutes import set_mute
from lichen.appkit.successors import replaced_keys
from lichen.apps.social.api import (
    PEOPLE_KINDS,
    Block,
    ContactRequest,
    Follow,
    ListSharedCircles,
    SetProfile,
    Unfollow,
)
from lichen.apps.social.names import set_profile
from lichen.apps.social.pages import drafts
from lichen.apps.social.pages.moves import accepted_part, moves_part
from lichen.apps.social.pages.neighbours import fellow_members, member_path, private_circles
from lichen.apps.social.pages.reactions import reactions_on
from lichen.apps.social.queries import cards, people, profiles, timeline
from lichen.apps.social.queries.reactions import reactions
from lichen.apps.social.service import block, follow, shared_circles, unfollow
from lichen.feed.message import FeedId
from lichen.feed.refs import blob_id_from_bytes
from lichen.node.attachments.files import prepare_face
from lichen.people import mutes
from lichen.people.faces import Lookalike, lookalikes
from lichen.people.rules import NAME_CHARACTERS_MAX
from lichen.sdk import (
    FOLLOWS,
    ApiError,
    Peer,
    SocialNetwork,
    StoreError,
    clean_line,
    network_of,
)
from lichen.sdk.web import Answer, Moved, Shown, Visit, feed_at, query_number, segment_of
from lichen.words import N_


async def _unblock(peer: Peer, feed: FeedId) -> None:
    if contents := await unblock_contents(peer, feed):
        await peer.publish(contents)


RELATIONS: dict[str, Callable[[Peer, FeedId], Awaitable[object]]] = {
    "follow": lambda peer, feed: follow(peer, Follow(feed)),
    "unfollow": lambda peer, feed: unfollow(peer, Unfollow(feed)),
    "block": lambda peer, feed: block(peer, Block(feed)),
    "unblock": _unblock,
    "mute": lambda peer, feed: set_mute(peer, mutes.PERSON_FACT, feed, mutes.Mute()),
    "unmute": lambda peer, feed: set_mute(peer, mutes.PERSON_FACT, feed, None),
}
"""What each value of the form field ``act`` does. ``relate`` handles a private block itself."""
# The local pages to which a form's field ``back`` may redirect. 43 characters are an id in a path.
_may_go_back_to = re.compile(
    r"/requests(?:\?dismissed|\?before=\d{1,18})?|/private/[\w.-]{43,400}|"
    r"/circles/[\w-]{43}/people/[\w-]{43}|"
    rf"/|/welcome|/network|/people(?:/[\w-]{{43}}(?=\?))?(?:\?kind=(?:{'|'.join(PEOPLE_KINDS)})"
    r"(?:&name=[\w./~+%-]{1,2000})?(?:&before=\d{1,18})?)?",
    re.ASCII,
).fullmatch


async def show_people(visit: Visit) -> Answer:
    """Show a list of people: the owner's, or that of the person in the path.

    ``?kind`` (or ``?show``) chooses the list, ``?name`` filters it, and ``?before`` is its cursor.
    """
    peer = visit.peer
    own = visit.peer.id
    await peer.folded()
    kind = PEOPLE_KINDS.get(visit.query.get("kind") or visit.query.get("show", ""), "follows")
    of = feed_at(visit) if "feed" in visit.path else own
    before = query_number(visit, "before")
    name = visit.query.get("name", "").strip()[:NAME_CHARACTERS_MAX]
    page = await asyncio.to_thread(people.people, peer, own, kind, of=of, name=name, before=before)
    feeds = {of, *(person.feed for person in page.people)}
    feeds.update(feed for person in page.people for feed in person.introduced_by)
    # A hosted member follows nobody, so this list would be empty. Their fellows are shown in it.
    has_fellows = peer.host is not None and (kind, of, name) == ("follows", own, "")
    fellows = await asyncio.to_thread(fellow_members, peer) if has_fellows else []
    feeds.update(fellows)
    return Shown(
        "social/people.html",
        {
            "fellows": fellows,
            "kind": kind,
            "of": of,
            "called": name,
            "before": before,
            "page": page,
            "faces": await visit.peer.faces(feeds),
        },
    )


async def show_profile(visit: Visit) -> Answer:
    """Show a profile: names, description, relation, and threads or replies.

    With ``?kind``, show one of the person's lists instead, such as their followers.
    """
    if visit.query.get("kind") in people.KINDS_OF_OTHERS:
        return await show_people(visit)
    peer = visit.peer
    feed = feed_at(visit)
    await visit.peer.folded()
    moves, movers = await moves_part(visit, feed)
    # Without the public network, a link without a query leads to a fellow's page in the circle.
    # But only the whole profile can say that somebody has moved to a new identity.
    is_plain = not (visit.has_public_network or {*movers} - {feed} or visit.query)
    if is_plain and (path := await member_path(peer, feed)):
        return Moved(path)
    network, profile, similar = await asyncio.to_thread(_read_profile, visit, feed)
    before = query_number(visit, "before")
    is_replies = visit.query.get("show") == "replies"
    posts_data, feeds = await (_replies if is_replies else _threads)(visit, network, feed, before)
    feeds.update(
        (lookalike.feed for lookalike in similar), profile.face.namers, profile.in_common.feeds
    )
    feeds.update([feed], movers, profile.followed_by.feeds, profile.blocked_by.feeds)
    feeds.update(namer for other in profile.other_names for namer in other.feeds)
    # What a private circle knows about a key must not reach a script through the faces.
    replaced = {} if visit.is_twin else await asyncio.to_thread(_replaced_keys_of, peer, feed)
    feeds.update(replaced, replaced.values())
    is_blocked_privately = profiles.is_blocked_privately(peer, network, feed)
    # Adding up the storage of a long feed is slow, so that waits for the link "Measure it".
    is_measured = "measure" in visit.query or profiles.is_quick_to_measure(peer, feed)
    storage = await asyncio.to_thread(profiles.storage_of, peer, feed) if is_measured else None
    return Shown(
        "social/profile.html",
        {
            "profile": profile,
            "twins": similar,
            **posts_data,
            **moves,
            "is_replies": is_replies,
            "storage": storage,
            "is_limited": feed in peer.storage.limit.feeds(),
            "is_hidden": feed in network.hidden,
            "is_blocked_privately": is_blocked_privately,
            # Others still see a follow under a private block, so the page offers to end it.
            "hides_follow": is_blocked_privately and await _follows_publicly(peer, feed),
            "shares_circle": bool(await shared_circles(peer, ListSharedCircles(feed))),
            "is_first": before is None,
            "faces": await visit.peer.faces(feeds, is_private=False),
        },
        template_only={
            "replaced": replaced,
            "old_identities": replaced.keys(),
            **await accepted_part(visit, movers),
        },
    )


def _replaced_keys_of(peer: Peer, feed: FeedId) -> dict[FeedId, FeedId]:
    """Map a person's keys that the owner's circles have replaced to the person's newest key."""
    try:
        replaced = replaced_keys(peer)
    except StoreError:  # public pages must work while private.db is rebuilt
        return {}
    newest = replaced.get(feed, feed)
    return {old: new for old, new in replaced.items() if new == newest}


def _read_profile(
    visit: Visit, feed: FeedId
) -> tuple[SocialNetwork, profiles.Profile, list[Lookalike]]:
    """Return the owner's network, a person's profile, and who could be mistaken for them."""
    peer = visit.peer
    own = visit.peer.id
    network = network_of(peer, own)
    profile = profiles.open_profile(peer, own, feed, network=network)
    return network, profile, lookalikes(peer, own, feed, network=network)


_PostsData = tuple[dict[str, object], set[FeedId]]
"""The template data for a profile's posts, and the feeds that it names."""


async def _threads(
    visit: Visit, network: SocialNetwork, feed: FeedId, before: int | None
) -> _PostsData:
    """Return a page of a person's threads, as cards."""
    page = await asyncio.to_thread(
        timeline.profile_page, visit.peer, network.viewer, feed, before=before, network=network
    )
    # Leave out *requests*, what strangers address to the owner unasked. Otherwise a stranger's
    # reply to a deleted post would appear on the owner's own profile.
    if feed == network.viewer:
        shown_cards = (cards.without_requests(card, visit.peer) for card in page.cards)
        page = msgspec.structs.replace(page, cards=tuple(filter(None, shown_cards)))
    page = cards.cut_to_page_size(page)
    return {"page": page, "likes": await reactions_on(visit, page)}, set(cards.people_of(page))


async def _replies(
    visit: Visit, network: SocialNetwork, feed: FeedId, before: int | None
) -> _PostsData:
    """Return a page of a person's replies. ``starters`` has each root's author, unless hidden."""
    page = await asyncio.to_thread(profiles.replies_of, visit.peer, feed, before)
    keys = [entry.key for entry in page.entries]
    likes = await asyncio.to_thread(reactions, visit.peer, network.viewer, keys)
    roots = {entry.place.root for entry in page.entries if entry.place.root}
    stored_roots = await asyncio.to_thread(visit.peer.log.with_keys, roots)
    starters = {
        key: root.author for key, root in stored_roots.items() if root.author not in network.hidden
    }
    return {"page": page, "likes": likes, "starters": starters}, set(starters.values())


async def _follows_publicly(peer: Peer, feed: FeedId) -> bool:
    contacts = await asyncio.to_thread(own_contacts, peer, {feed})
    return any(contact.value == FOLLOWS and not contact.is_private for contact in contacts)


async def relate(visit: Visit) -> Answer:
    """Follow, mute or block a person, or end that.

    A block is private while the public network is off. It is also private for a fellow, since a
    public one would keep the owner's answers in their circle from that person.

    Peers exchange no feed with somebody whom its author blocks in public. So a public block of the
    owner's host, or one that would cut off hosted people, is not published here: the owner is led
    to the page that explains it.
    """
    peer = visit.peer
    feed = feed_at(visit)
    act_name = visit.form.get("act", "")
    act = RELATIONS.get(act_name)
    if act is None or (act_name == "mute" and feed == peer.id):
        raise ApiError("usage", visit.words.gettext("This form could not be read."))
    is_private = False
    if act_name == "block":
        is_fellow = bool(await shared_circles(peer, ListSharedCircles(feed)))
        is_private = is_fellow or not visit.has_public_network
        cut_off = await asyncio.to_thread(cut_off_by_block, peer, feed)
        if (cut_off or feed == peer.host) and not is_private:
            return Moved(f"/moderation/{segment_of(feed)}#public-block")
    async with peer.lock(ContactRequest.LOCK):
        if not is_private:
            await act(peer, feed)
        elif contents := await block_contents(peer, feed, "", is_private=True):
            await peer.publish(contents)
    return _moved_back(visit, feed)


def _moved_back(visit: Visit, feed: FeedId) -> Moved:
    """Redirect to the list that contained the form, or else to the person's profile."""
    back = visit.form.get("back", "")
    return Moved(back if _may_go_back_to(back) else f"/people/{segment_of(feed)}")


async def show_edit(visit: Visit, error: ApiError | None = None) -> Answer:
    """Show the form for a person's name and, for the owner, their description and picture."""
    peer = visit.peer
    own = visit.peer.id
    feed = feed_at(visit)
    await visit.peer.folded()
    profile = await asyncio.to_thread(profiles.open_profile, peer, own, feed)
    # For another person the form edits the owner's name for them, not their own.
    name = profile.own_name if feed == own else profile.petname
    if feed == own and peer.public_network.is_undecided():
        # The owner has no public message yet, so offer the name that they gave in the welcome.
        name = profile.face.name
    published = {
        "name": name or "",
        "description": (profile.description or "") if feed == own else "",
    }
    draft = drafts.find_draft(visit, feed)
    if draft is not None and published == {**published, **draft.fields}:
        drafts.drop(visit, draft.place)  # it would change nothing, as after it was published
        draft = None
    return await _show_form(visit, profile, published, draft, error)


async def _show_form(
    visit: Visit,
    profile: profiles.Profile,
    published: Mapping[str, str],
    draft: drafts.Draft | None,
    error: ApiError | None = None,
) -> Answer:
    """Show the profile form with the values in ``published``, overlaid by the draft's."""
    place = draft.place if draft else drafts.new_place(profile.feed)
    # The owner has a name, but no public one. In a private circle, a second form changes that name.
    is_unpublished = (
        profile.feed == visit.peer.id and profile.face.name and not profile.face.public_name
    )
    return Shown(
        "social/edit.html",
        {
            "profile": profile,
            "typed": {**published, **(draft.fields if draft else {})},
            "has_circle_name": bool(is_unpublished and await private_circles(visit.peer)),
            "place": place,
            "was": drafts.version_at(visit, place),
            "is_kept": draft is not None and error is None,
            "fault": error,
            "faces": await visit.peer.faces([profile.feed], is_private=False),
        },
        400 if error else 200,
    )


async def save_profile(visit: Visit) -> Answer:
    """Publish the changes to a person's name, description and picture.

    The field ``nickname`` comes from the form for the owner's name in private circles, and
    ``act=forget`` discards the draft.
    """
    feed = feed_at(visit)
    own = visit.peer.id
    form = visit.form
    peer = visit.peer
    if feed == own and "nickname" in form:
        return await _rename_in_circles(visit)
    place = drafts.place_in(visit, feed)
    if form.get("act") == "forget":
        drafts.drop(visit, place)
        return Moved(f"/people/{segment_of(feed)}/edit?anew")
    # A draft that cannot be saved, or dropped below, must not keep the profile from being
    # published.
    with suppress(StoreError):
        drafts.save(visit, place, form)
    request = SetProfile(feed)
    try:
        # An emptied field removes the published value.
        if "name" in form:
            request.name = form["name"] if form["name"].strip() else None
        if feed == own:
            if "description" in form:
                request.description = form["description"].strip() or None
            if (picture := visit.uploads.get("picture")) is not None:
                # If the form has to ask before it publishes, let it ask before the picture is
                # processed.
                peer.public_network.require_consent("file")
                face = await prepare_face(picture.data)
                # Run all checks first, so that a refusal leaves no unreferenced blob.
                image = blob_id_from_bytes(hashlib.sha256(face).digest())
                await set_profile(peer, msgspec.structs.replace(request, image=image, dry_run=True))
                request.image = await peer.blobs.add(face)
        async with peer.lock(request.LOCK):
            await set_profile(peer, request)
    except ApiError as error:
        profile = await asyncio.to_thread(profiles.open_profile, peer, own, feed)
        typed = {field: form.get(field, "") for field in ("name", "description")}
        # The empty draft only keeps the form at the place where its text was saved.
        return await _show_form(visit, profile, typed, drafts.Draft(place, {}, 0.0), error)
    with suppress(StoreError):
        drafts.drop(visit, place)
    return _moved_back(visit, feed)


async def _rename_in_circles(visit: Visit) -> Answer:
    """Give the owner another name in all their private circles.

    No draft is saved, because drafts are not encrypted.
    """
    peer = visit.peer
    name = clean_line(visit.form["nickname"], NAME_CHARACTERS_MAX)
    if not name:
        message = N_("Choose a name, so that people know you.")
        return await show_edit(visit, ApiError("usage", message))
    try:
        async with peer.circles.lock:
            for circle in await private_circles(peer):
                await peer.circles.introduce(circle, name)
            await peer.circles.folded()
    except ApiError as error:
        return await show_edit(visit, error)
    return _moved_back(visit, peer.id)
