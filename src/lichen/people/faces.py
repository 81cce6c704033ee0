"""The name and picture shown for a person, and where the name comes from.

Anybody can give anybody a name or a picture, so a person's *face* depends on the *viewer*. A page
calls ``faces`` once for all its people, which takes a few queries.

``ranked_names`` chooses the name. Its ``source`` is, in order of precedence: ``private`` and
``mine`` (the viewer's private and public name for the person), ``circle`` (several of the viewer's
follows agree; this is unrelated to circles with members), ``owner`` (the person's own) and
``others``. A name that the person gave in one of the viewer's circles is used if they have no
public name, or only one from ``others``. Names cannot break the line or change the text direction.

The picture is the one that the viewer gave, else the person's own, else the most common one.
Strangers have no say about the viewer and the viewer's follows.

Anybody can also take the name of somebody whom the viewer knows, so a face says whom it looks like.
Names are compared by their *shapes*: keys that look-alike names share. One person can have several
keys, after a *move* to a new identity that the viewer has accepted, or after a circle's steward has
*replaced* a key. These keys are no look-alikes of each other.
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
"""The most feeds in ``Face.namers``."""
LOOKALIKES_MAX = 10
"""The most feeds with a confusable name that ``lookalikes`` takes from the index."""

ToldBy = Literal["place", "id"]
"""What tells namesakes in a circle apart: the house number, or a short id."""


class Face(msgspec.Struct, frozen=True):
    """The name and picture that the viewer sees for a person.

    ``name`` is None if nobody gave one; show the id instead. It may be a private name, so use
    ``public_name`` in anything that others read. ``image`` is the picture's blob.

    ``is_own_name`` means that the person chose the name, ``is_petname`` that the viewer did.
    Otherwise ``namers`` lists the closest of the ``namer_count`` people who use it. ``source`` is
    the rule that selected it, and ``own_name`` is the person's own choice in any case. If the
    viewer has named the person in private, ``own_name`` may be a name that only the person's
    circles know. ``image_source`` says who chose the picture: ``mine``, ``owner`` or ``others``.
    ``looks_like`` is somebody the viewer knows who has or had a confusable name. ``has_namesake``
    means that one of them, or another of the faces asked for, is shown with such a name.

    ``host`` is whoever runs the person's peer for them and holds their secret key, and
    ``host_name`` is that host's name. Never publish either.

    ``replaced_by`` is set only within a circle, whose steward has admitted that key in place of
    this one. The rest is then the face of that key.

    ``place`` is the house number in the profile for ``circle``, and ``image_key`` decrypts its
    photo. Never publish either. ``told_by`` is what tells a member from another with such a name.
    Where that is the id of somebody who has left, pages show the day of ``left_ms`` if it is set.

    ``is_old`` means that this is somebody else's key whose move the viewer has accepted. Never
    publish it.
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
    is_old: bool = False


NOBODY = Face(None, None, is_own_name=False)
"""The face of somebody without a name or picture."""


class Lookalike(msgspec.Struct, frozen=True):
    """Another feed whose name can be mistaken for that of a given feed."""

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
    """Return the face of each feed, and of the newest key of each replaced one.

    ``is_public`` is for what others will see. It omits private names, names from circles, hosts,
    moves and look-alikes. The fields about a circle are left to the caller.

    ``replaced`` has the newest key for each earlier key of a person. An earlier key gets the face
    of the newest, unless that has no name or the earlier one is the viewer's.
    """
    network = network or network_of(store, viewer)
    replaced = replaced or {}
    earlier = {feed: replaced[feed] for feed in feeds if feed in replaced and feed != viewer}
    face_of = _faces(store, network, {*feeds, *earlier.values()}, replaced, is_public=is_public)
    for old, new in earlier.items():
        face_of[old] = replace(face_of[new if face_of[new].name else old], replaced_by=new)
    return {feed: face_of[feed] for feed in (*feeds, *earlier.values())}


def _faces(
    store: Records,
    network: SocialNetwork,
    feeds: Collection[FeedId],
    replaced: Mapping[FeedId, FeedId],
    *,
    is_public: bool,
) -> dict[FeedId, Face]:
    """Return each feed's own face. ``replaced`` only keeps one person's keys from being marked."""
    viewer = network.viewer
    names = ranked_names(store, network, feeds, is_public=is_public)
    circle_names = {} if is_public else asked_names(store, viewer, names)
    names |= circle_names
    images = _images(store, network, feeds)
    looks_like: dict[str, FeedId] = {}
    namesakes: set[FeedId] = set()
    if not is_public:
        looks_like, namesakes = _known_lookalikes(store, network, names, replaced)
    face_of = {
        feed: _face(feed, names[feed], images[feed], viewer, looks_like=looks_like.get(feed))
        for feed in feeds
    }
    # A name from a circle is not public, so it is kept out of ``public_name``. It stays in
    # ``own_name`` only behind the viewer's private name.
    for feed in map(FeedId, circle_names):
        own_name = face_of[feed].own_name if face_of[feed].is_petname else None
        face_of[feed] = replace(face_of[feed], own_name=own_name, public_name=None)
    if not is_public:
        face_of |= _with_hosts(store, viewer, face_of)
        for feed in face_of.keys() & network.successors.keys():
            if viewer not in (feed, network.latest(feed)):
                face_of[feed] = replace(face_of[feed], is_old=True)
    return face_of | {
        feed: replace(face_of[feed], has_namesake=True) for feed in namesakes & face_of.keys()
    }


def _with_hosts(
    store: Records, viewer: FeedId, face_of: Mapping[FeedId, Face]
) -> dict[FeedId, Face]:
    """Return the faces of those in ``face_of`` whose peer a host runs, with that host added."""
    hosts = {feed: host for feed, host in hosts_of(store, viewer).items() if feed in face_of}
    names = names_of(store, viewer, [*{*hosts.values()}]) if hosts else {}
    return {
        feed: replace(face_of[feed], host=host, host_name=names.get(host))
        for feed, host in hosts.items()
    }


def _images(
    store: Records, network: SocialNetwork, feeds: Collection[FeedId]
) -> dict[str, list[Claim]]:
    """Return the pictures claimed for each feed: by itself or the viewer, or else by others."""
    # A connected stranger may have sent a picture. One from their feed replaces it below.
    introduced_images = introduced(store, "image")
    claims: dict[str, dict[object, object]] = {
        feed: {feed: introduced_images.get(feed)} for feed in feeds
    }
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
            # ``mine`` is the viewer and the viewer's follows.
            if subject not in network.mine or author in network.follows:
                claims[str(subject)][author] = value
    return {
        feed: [claim_of(author, value, is_line=False) for author, value in images.items()]
        for feed, images in claims.items()
    }


def _face(
    feed: FeedId,
    names: Sequence[Name],
    images: Sequence[Claim],
    viewer: FeedId,
    looks_like: FeedId | None,
) -> Face:
    """Build a face from a feed's ranked names, of which the first is shown, and its pictures."""
    chosen = choose_value(images, viewer, feed)
    image = chosen if is_blob_id(chosen) else None
    image_source = _image_source(images, viewer, feed) if image else None
    if not names:
        return Face(None, image, is_own_name=False, image_source=image_source)
    name = names[0]
    own_name = next((other.text for other in names if feed in other.by), None)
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
        public_name=next((other.text for other in names if other.source != "private"), None),
        looks_like=looks_like,
        image_source=image_source,
    )


def _image_source(images: Sequence[Claim], viewer: FeedId, feed: FeedId) -> Source:
    authors = {claim.author for claim in images if claim.value}
    if viewer in authors and viewer != feed:
        return "mine"
    return "owner" if feed in authors else "others"


def _known_lookalikes(
    store: Records,
    network: SocialNetwork,
    names: Mapping[str, Sequence[Name]],
    replaced: Mapping[FeedId, FeedId],
) -> tuple[dict[str, FeedId], set[FeedId]]:
    """Return who can be mistaken for the viewer, or for somebody the viewer follows or has named.

    The first result maps each such feed in ``names`` to the person whom it resembles. The second
    has the feeds that are shown with the same shape as another person in ``names``, or as such a
    known person, whether they are followed or strangers. Neither has the viewer, or people whom the
    viewer has named, who are already distinct.
    """
    viewer = network.viewer
    shown_names = {
        feed: ranked[0].text
        for feed, ranked in names.items()
        if ranked and viewer not in ranked[0].by and feed != viewer
    }
    shapes = {shape for text in shown_names.values() for shape in shapes_of(text)}
    if not shapes:
        return {}, set()
    private = private_names(store, viewer)
    # The known people who have one of these shapes in a name from themselves, from the viewer, or
    # from several others.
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
    known = {subject for subject in alike.union(*rows) if is_feed_id(subject)} - network.blocks
    names = {**names, **ranked_names(store, network, known - names.keys())}
    # For each shape, the known people with such a name and its spelling, the nearest first.
    bearers: dict[str, list[tuple[FeedId, str]]] = {}
    for other in nearest(known, network):
        for name in names[other]:
            if name.source != "others":
                for shape in shapes_of(name.text):
                    bearers.setdefault(shape, []).append((other, plain_name(name.text)))
    looks_like: dict[str, FeedId] = {}
    for feed, text in shown_names.items():
        similar = (bearer for shape in sorted(shapes_of(text)) for bearer in bearers.get(shape, ()))
        for other, spelling in similar:
            is_other = not _is_one_person(network, replaced, other, FeedId(feed))
            # Followed people may simply share a name. Only another spelling is suspect then.
            if is_other and (feed not in network.follows or spelling != plain_name(text)):
                looks_like[feed] = other
                break
    # A set, so that a replaced key and its replacement count once.
    people_and_shapes = {
        (replaced.get(FeedId(feed), feed), shape)
        for feed, ranked in names.items()
        if ranked
        for shape in shapes_of(ranked[0].text)
    }
    shape_counts = Counter(shape for _, shape in people_and_shapes)
    namesakes = {
        FeedId(feed)
        for feed, text in shown_names.items()
        if any(shape_counts[shape] > 1 for shape in shapes_of(text))
    }
    strangers = {feed: text for feed, text in shown_names.items() if feed not in network.follows}
    return _former_bearers(store, network, strangers, replaced) | looks_like, namesakes


def _is_one_person(
    network: SocialNetwork, replaced: Mapping[FeedId, FeedId], feed: FeedId, other: FeedId
) -> bool:
    """Return whether an accepted move or a steward's replacement joins two keys."""
    is_replaced = replaced.get(feed, feed) == replaced.get(other, other)
    return is_replaced or network.latest(feed) == network.latest(other)


def _former_bearers(
    store: Records,
    network: SocialNetwork,
    shown_names: Mapping[str, str],
    replaced: Mapping[FeedId, FeedId],
) -> dict[str, FeedId]:
    """Map each person to a followed feed that once gave itself a look-alike of their name.

    Otherwise a stranger could take over a name unnoticed once its bearer has changed theirs.
    """
    if not shown_names:
        return {}
    rows = store.views.read(
        "SELECT n.key, min(feed) FROM json_each(?) k CROSS JOIN name_keys n ON n.key = k.value"
        " WHERE is_whole AND author = feed AND +feed IN (SELECT value FROM json_each(?))"
        " GROUP BY n.key",
        (
            as_list({key for text in shown_names.values() for key in shapes_of(text)}),
            network.follows_marked,
        ),
    )
    former = {key: feed for key, mark in rows for feed in feeds_marked(store, [mark])}
    return {
        feed: former[key]
        for feed, text in shown_names.items()
        for key in sorted(shapes_of(text))
        if key in former and not _is_one_person(network, replaced, former[key], FeedId(feed))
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
    feed_names = ranked_names(store, network, [feed])
    # The query below is limited, so a crowd could hide the known person whom this feed resembles.
    looks_like = _known_lookalikes(store, network, feed_names, {})[0].get(feed)
    shapes = shapes_of(feed_names[feed][0].text if feed_names[feed] else None)
    rows = store.views.read(
        "SELECT subject FROM (SELECT subject, author FROM abouts INDEXED BY abouts_by_skeleton"
        "  WHERE field = 'name' AND skeleton IN (SELECT value FROM json_each(?1))"
        "  UNION ALL SELECT subject, author FROM abouts INDEXED BY abouts_by_shape"
        "  WHERE shape IS NOT NULL AND shape IN (SELECT value FROM json_each(?1)))"
        " WHERE subject != ?2 GROUP BY subject"
        " ORDER BY min(author != subject AND author != ?3), subject LIMIT ?4",
        (as_list(shapes), feed, viewer, LOOKALIKES_MAX),
    )
    named = (subject for (subject,) in [*rows, (looks_like,)] if is_feed_id(subject))
    person = network.latest(feed)
    others = {other for other in named if network.latest(other) != person}
    names = ranked_names(store, network, others)
    return [
        Lookalike(other, name.text)
        for other in nearest(others, network)
        for name in names[other][:1]
        if other == looks_like or shapes & shapes_of(name.text)
    ]
