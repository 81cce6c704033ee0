"""The name and picture shown for a person, and where the name comes from.

``rank_users`` chooses the name. The picture is the one that the viewer gave, else the person's own,
else the most common one; strangers have no say about the viewer and the viewer's follows. A whole
page takes a few queries. Names cannot break the line or change the text direction.
"""

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from typing import Literal

import msgspec
from msgspec.structs import replace

from lichen.feed.message import BlobId, FeedId, MsgId
from lichen.feed.refs import is_blob_id, is_feed_id
from lichen.people.confusables import shapes_of
from lichen.people.names import (
    CLAIMS_MAX,
    asked_names,
    claim_of,
    hosts_of,
    introduced,
    names_of,
    private_names,
    ranked_names,
)
from lichen.people.network import SocialNetwork, as_list, feeds_marked, network_of
from lichen.people.records import Records
from lichen.people.rules import (
    AGREEING_MIN,
    Claim,
    Name,
    Source,
    choose_value,
    plain_name,
)

NAMERS_MAX = 3
"""Feeds that a face lists as having given its name."""
LOOKALIKES_MAX = 10
"""Feeds with a confusable name that are considered."""

ToldBy = Literal["place", "id"]


class Face(msgspec.Struct, frozen=True):
    """The name and picture that the viewer sees for a person.

    ``name`` is None if nobody gave one; show the id instead. It may be a private name, so use
    ``public_name`` in anything that others read. ``image`` is the picture's blob.

    ``is_own_name`` means that the person chose the name, ``is_petname`` that the viewer did.
    Otherwise ``namers`` lists the closest of the ``namer_count`` people who use it. ``source`` is
    the rule that selected it, and ``own_name`` is the person's own choice in any case. Behind a
    private name, that may be one that only their circles know.
    ``image_source`` says who chose the picture: ``mine``, ``owner`` or ``others``.
    ``looks_like`` is somebody the viewer knows who has or had a confusable name. ``has_namesake``
    means that one of them, or another of the faces asked for, is shown with such a name.

    ``host`` keeps the person's key, and is shown as ``host_name``. Never publish either.

    ``replaced_by`` is set only within a circle, whose steward has admitted that key in place of
    this one. The rest is then the face of that key.

    ``place`` is the house number in the profile for ``circle``, and ``image_key`` decrypts its
    photo. Never publish either. ``told_by`` is what tells a member from another with such a name.
    Where that is the id of somebody who has left, pages show the day of ``left_ms`` if it is set.
    """

    name: str | None
    image: BlobId | None
    is_own_name: bool
    is_petname: bool = False
    own_name: str | None = None
    namers: tuple[FeedId, ...] = ()
    namer_count: int = 0
    source: Source | None = None
    public_name: str | None = None
    looks_like: FeedId | None = None
    has_namesake: bool = False
    host: FeedId | None = None
    host_name: str | None = None
    replaced_by: FeedId | None = None
    circle: MsgId | None = None
    place: str = ""
    image_key: str = ""
    told_by: ToldBy | None = None
    image_source: Source | None = None
    left_ms: float | None = None


NOBODY = Face(None, None, is_own_name=False)


class Lookalike(msgspec.Struct, frozen=True):
    """Another feed whose name can be mistaken."""

    feed: FeedId
    name: str


def faces(
    store: Records,
    viewer: FeedId,
    feeds: Collection[FeedId],
    *,
    network: SocialNetwork | None = None,
    is_public: bool = False,
    replaced: Mapping[FeedId, FeedId] | None = None,
) -> dict[FeedId, Face]:
    """Return the face of each feed. ``is_public`` omits private names, for others to see.

    ``replaced`` has the newest key for each earlier key of a person. An earlier key gets the face
    of the newest, unless that has no name or the earlier one is the viewer's.
    """
    network = network or network_of(store, viewer)
    replaced = replaced or {}
    earlier = {feed: replaced[feed] for feed in feeds if feed in replaced and feed != viewer}
    found = _faces(store, network, {*feeds, *earlier.values()}, replaced, is_public=is_public)
    for old, new in earlier.items():
        found[old] = replace(found[new if found[new].name else old], replaced_by=new)
    return {feed: found[feed] for feed in (*feeds, *earlier.values())}


def _faces(
    store: Records,
    network: SocialNetwork,
    feeds: Collection[FeedId],
    replaced: Mapping[FeedId, FeedId],
    *,
    is_public: bool,
) -> dict[FeedId, Face]:
    viewer = network.viewer
    names = ranked_names(store, network, feeds, is_public=is_public)
    asked = {} if is_public else asked_names(store, viewer, names)
    names |= asked
    images = _images(store, network, feeds)
    twins, shared = ({}, set()) if is_public else _known_twins(store, network, names, replaced)
    found = {
        feed: _face(feed, names[feed], images[feed], viewer, twins.get(feed)) for feed in feeds
    }
    for feed in map(FeedId, asked):
        own_name = found[feed].own_name if found[feed].is_petname else None
        found[feed] = replace(found[feed], own_name=own_name, public_name=None)
    if not is_public:
        found |= _hosted(store, viewer, found)
    return found | {feed: replace(found[feed], has_namesake=True) for feed in shared & found.keys()}


def _hosted(store: Records, viewer: FeedId, found: Mapping[FeedId, Face]) -> dict[FeedId, Face]:
    """Return the faces of the hosted people among some, with their hosts."""
    hosts = {feed: host for feed, host in hosts_of(store, viewer).items() if feed in found}
    names = names_of(store, viewer, [*{*hosts.values()}]) if hosts else {}
    return {
        feed: replace(found[feed], host=host, host_name=names.get(host))
        for feed, host in hosts.items()
    }


def _images(
    store: Records, network: SocialNetwork, feeds: Collection[FeedId]
) -> dict[str, list[Claim]]:
    """Return the pictures claimed for each feed: by itself or the viewer, or else by others."""
    sent = introduced(store, "image")
    claims: dict[str, dict[object, object]] = {feed: {feed: sent.get(feed)} for feed in feeds}
    for subject, author, value in store.views.read(
        "SELECT subject, author, abouts.value FROM json_each(?) s"
        " CROSS JOIN abouts ON subject = s.value WHERE field = 'image' AND author IN (?, s.value)",
        (as_list(claims), network.viewer),
    ):
        claims[str(subject)][author] = value
    if unsettled := [feed for feed, images in claims.items() if not any(images.values())]:
        for subject, author, value in store.views.read(
            "SELECT subject, author, value FROM abouts"
            " WHERE subject IN (SELECT value FROM json_each(?)) AND field = 'image' LIMIT ?",
            (as_list(unsettled), CLAIMS_MAX),
        ):
            if subject not in network.mine or author in network.follows:
                claims[str(subject)][author] = value
    return {
        feed: [claim_of(*each, is_line=False) for each in images.items()]
        for feed, images in claims.items()
    }


def _face(
    feed: FeedId,
    names: Sequence[Name],
    images: Sequence[Claim],
    viewer: FeedId,
    twin: FeedId | None,
) -> Face:
    chosen = choose_value(images, viewer, feed)
    image = chosen if is_blob_id(chosen) else None
    image_source = _image_source(images, viewer, feed) if image else None
    if not names:
        return Face(None, image, is_own_name=False, image_source=image_source)
    name = names[0]
    own_name = next((each.text for each in names if feed in each.by), None)
    is_petname = viewer != feed and viewer in name.by
    namers = () if is_petname or name.text == own_name else name.by
    return Face(
        name=name.text,
        image=image,
        is_own_name=name.text == own_name,
        is_petname=is_petname,
        own_name=own_name,
        namers=namers[:NAMERS_MAX],
        namer_count=len(namers),
        source=name.source,
        public_name=next((each.text for each in names if each.source != "private"), None),
        looks_like=twin,
        image_source=image_source,
    )


def _image_source(images: Sequence[Claim], viewer: FeedId, feed: FeedId) -> Source:
    authors = {each.author for each in images if each.value}
    if viewer in authors and viewer != feed:
        return "mine"
    return "owner" if feed in authors else "others"


def _known_twins(
    store: Records,
    network: SocialNetwork,
    names: Mapping[str, Sequence[Name]],
    replaced: Mapping[FeedId, FeedId],
) -> tuple[dict[str, FeedId], set[FeedId]]:
    """Return who can be mistaken for the viewer, or for somebody the viewer follows or has named.

    People whom the viewer has named are already distinct. Followed people may share a name, and so
    may strangers; the second result has everybody who does. The keys of one person are no twins.
    """
    viewer = network.viewer
    shown = {
        feed: its[0].text
        for feed, its in names.items()
        if its and viewer not in its[0].by and feed != viewer
    }
    shapes = {shape for text in shown.values() for shape in shapes_of(text)}
    if not shapes:
        return {}, set()
    private = private_names(store, viewer)
    rows = store.views.read(
        "SELECT subject FROM (SELECT subject, author, skeleton AS key FROM json_each(?1) k"
        "  CROSS JOIN abouts INDEXED BY abouts_by_skeleton ON field = 'name' AND skeleton = k.value"
        "  UNION ALL SELECT subject, author, shape FROM json_each(?1) k"
        "  CROSS JOIN abouts INDEXED BY abouts_by_shape ON shape = k.value)"
        " WHERE +subject IN (SELECT value FROM json_each(?2)"
        "  UNION ALL SELECT subject FROM abouts INDEXED BY abouts_by_namer"
        "  WHERE field = 'name' AND author != subject AND author = ?3 AND value IS NOT NULL)"
        " GROUP BY subject, key HAVING max(author IN (subject, ?3)) OR count(*) >= ?4",
        (as_list(shapes), as_list([*network.mine, *private]), viewer, AGREEING_MIN),
    )
    alike = {subject for subject, text in private.items() if shapes & shapes_of(text)}
    known = {each for each in alike.union(*rows) if is_feed_id(each)} - network.blocks
    names = {**names, **ranked_names(store, network, known - names.keys())}
    bearers: dict[str, list[tuple[FeedId, str]]] = {}
    for other in nearest(known, network):
        for name in names[other]:
            if name.source != "others":
                for shape in shapes_of(name.text):
                    bearers.setdefault(shape, []).append((other, plain_name(name.text)))
    found: dict[str, FeedId] = {}
    for feed, text in shown.items():
        for other, spelled in (
            each for s in sorted(shapes_of(text)) for each in bearers.get(s, ())
        ):
            is_other = not _is_one_person(network, replaced, other, FeedId(feed))
            if is_other and (feed not in network.follows or spelled != plain_name(text)):
                found[feed] = other
                break
    borne = {
        (replaced.get(FeedId(feed), feed), shape)
        for feed, its in names.items()
        if its
        for shape in shapes_of(its[0].text)
    }
    uses = Counter(shape for _, shape in borne)
    shared = {FeedId(f) for f, text in shown.items() if any(uses[s] > 1 for s in shapes_of(text))}
    strangers = {feed: text for feed, text in shown.items() if feed not in network.follows}
    return _former_bearers(store, network, strangers, replaced) | found, shared


def _is_one_person(
    network: SocialNetwork, replaced: Mapping[FeedId, FeedId], one: FeedId, other: FeedId
) -> bool:
    """Return whether an accepted move or a steward's replacement joins two keys."""
    is_replaced = replaced.get(one, one) == replaced.get(other, other)
    return is_replaced or network.latest(one) == network.latest(other)


def _former_bearers(
    store: Records,
    network: SocialNetwork,
    shown: Mapping[str, str],
    replaced: Mapping[FeedId, FeedId],
) -> dict[str, FeedId]:
    """Map each person to a followed feed that once gave itself a look-alike of their name."""
    if not shown:
        return {}
    rows = store.views.read(
        "SELECT n.key, min(feed) FROM json_each(?) k CROSS JOIN name_keys n ON n.key = k.value"
        " WHERE is_whole AND author = feed AND +feed IN (SELECT value FROM json_each(?))"
        " GROUP BY n.key",
        (
            as_list({key for text in shown.values() for key in shapes_of(text)}),
            network.follows_marked,
        ),
    )
    former = {key: feed for key, mark in rows for feed in feeds_marked(store, [mark])}
    return {
        f: former[key]
        for f, text in shown.items()
        for key in sorted(shapes_of(text))
        if key in former and not _is_one_person(network, replaced, former[key], FeedId(f))
    }


def nearest(
    feeds: Collection[FeedId], network: SocialNetwork, near: Collection[FeedId] = ()
) -> tuple[FeedId, ...]:
    """Return feeds ordered by distance: the viewer, the followed, those in ``near``, the others."""
    return tuple(sorted(feeds, key=lambda feed: (network.steps(feed), feed not in near, feed)))


def lookalikes(
    store: Records, viewer: FeedId, feed: FeedId, *, network: SocialNetwork | None = None
) -> list[Lookalike]:
    """Return other known feeds whose name, as the viewer sees it, can be mistaken for this one's.

    Case, accents and confusable characters are ignored. If there are many, names given by their
    owner or the viewer are considered first. Ids that an accepted move joins are one person.
    """
    network = network or network_of(store, viewer)
    own = ranked_names(store, network, [feed])
    twin = _known_twins(store, network, own, {})[0].get(feed)
    shapes = shapes_of(own[feed][0].text if own[feed] else None)
    rows = store.views.read(
        "SELECT subject FROM (SELECT subject, author FROM abouts INDEXED BY abouts_by_skeleton"
        "  WHERE field = 'name' AND skeleton IN (SELECT value FROM json_each(?1))"
        "  UNION ALL SELECT subject, author FROM abouts INDEXED BY abouts_by_shape"
        "  WHERE shape IS NOT NULL AND shape IN (SELECT value FROM json_each(?1)))"
        " WHERE subject != ?2 GROUP BY subject"
        " ORDER BY min(author != subject AND author != ?3), subject LIMIT ?4",
        (as_list(shapes), feed, viewer, LOOKALIKES_MAX),
    )
    named = (each for (each,) in [*rows, (twin,)] if is_feed_id(each))
    person = network.latest(feed)
    others = {each for each in named if network.latest(each) != person}
    names = ranked_names(store, network, others)
    return [
        Lookalike(other, name.text)
        for other in nearest(others, network)
        for name in names[other][:1]
        if other == twin or shapes & shapes_of(name.text)
    ]
