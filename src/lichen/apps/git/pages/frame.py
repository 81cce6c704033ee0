"""What a repository's pages share: its lookup, links to it, and the data of ``git/repo.html``.

That template is the frame around each page: a heading, the tabs, and warnings about pushes that are
missing or in conflict. ``routes.py`` wraps most page functions in ``in_repo``, and they answer with
``show_in_repo``.

A ``Visit`` is one request for a page. A ``Mirror`` is this peer's bare repository, which is built
from pushes (``git-update`` messages) and their *packs*: files of git objects, which may arrive
later. The *user* is this peer's owner.
"""

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Mapping

import msgspec

from lichen.appkit.own_circles import followed_community
from lichen.apps.git.content import Repo
from lichen.apps.git.repos.mirror import Mirror, open_mirror
from lichen.apps.git.repos.queries import get_repo, handed_to, keys_of, open_repo, stars_of
from lichen.apps.git.repos.status import warnings_of
from lichen.apps.git.repos.view import read_both
from lichen.feed.message import FeedId, MsgId
from lichen.feed.pasted import clean_pasted, feed_in
from lichen.feed.refs import RefError, is_feed_id
from lichen.sdk import ApiError, Peer, Tie, feeds_named, network_of
from lichen.sdk.web import Answer, Shown, Visit, digest_of, message_of, segment_of
from lichen.text.lines import clean_line, split_commas
from lichen.words import N_

NO_PAGE = N_("This page does not exist.")
REPOS_MAX = 1_000
"""The limit of each query in ``ties_with``. One person can create any number of repositories."""
_OWNED = "SELECT key FROM git_repos WHERE owner = ? LIMIT ?"
_PUSHED = "SELECT DISTINCT repo FROM git_messages WHERE author = ? AND type = 'git-update' LIMIT ?"


class Heading(msgspec.Struct, frozen=True):
    """What the frame shows besides the repository's name and owner."""

    upstream: Repo | None
    """The repository of which this is a fork; None if there is none, or it is not here."""
    stars: int
    is_starred: bool
    """The user has starred it."""
    warnings: list[str]
    state: str
    """The result of ``state_of``. The open page sends it back to learn whether it is stale."""
    circle: tuple[MsgId, str] | None
    """The id and name of the private circle whose members read the repository, if any."""


def repo_path(repo: Repo) -> str:
    """Return the path of a repository's main page."""
    return f"/git/{segment_of(repo.id)}"


async def repo_of(visit: Visit) -> Repo:
    """Return the repository that ``{repo}`` in the path names. Raises ApiError."""
    try:
        repo_id = message_of(visit.path["repo"])
    except RefError:
        raise ApiError("not-found", NO_PAGE) from None
    return await open_repo(visit.peer, repo_id)


async def mirror_of(visit: Visit) -> Mirror:
    """Return the mirror of the repository that the path names. Raises ApiError."""
    return await open_mirror(visit.peer, await repo_of(visit))


def state_of(peer: Peer, mirror: Mirror) -> str:
    """Return a digest of the refs, the number of missing packs, and the last push received.

    The push is included because a proposal, such as a non-maintainer's push, moves no ref.
    """
    return digest_of(
        [mirror.refs, mirror.fetch.missing, keys_of(peer, mirror.repo, "git-update", 1)]
    )


async def show_in_repo(
    visit: Visit,
    mirror: Mirror,
    template: str,
    data: Mapping[str, object],
    people: Iterable[FeedId] = (),
    status: int = 200,
) -> Shown:
    """Return a page whose template extends ``git/repo.html``.

    Besides ``data``, it gets ``repo``, ``root`` (the repository's path), ``heading`` and ``faces``:
    the names and pictures of the repository's owner and of ``people``.
    """
    peer = visit.peer
    repo = mirror.repo

    def read_heading() -> Heading:
        stars = stars_of(peer, repo)
        warnings = [visit.words.translate(warning) for warning in warnings_of(peer, mirror)]
        upstream = get_repo(peer, repo.upstream)
        circles = peer.circles.in_group(repo.group) if repo.group else []
        # A circle can be carried on by a new one. The link leads to the latest.
        latest = followed_community(peer, circles[0]).latest if circles else None
        circle = (latest.id, latest.name) if latest else None
        state = state_of(peer, mirror)
        return Heading(
            upstream=upstream,
            stars=len(stars),
            is_starred=peer.id in stars,
            warnings=warnings,
            state=state,
            circle=circle,
        )

    heading = await asyncio.to_thread(read_heading)
    faces = await peer.faces({repo.owner, *people})
    frame = {"repo": repo, "root": repo_path(repo), "heading": heading, "faces": faces}
    return Shown(template, {**frame, **data}, status)


def in_repo(
    page: Callable[[Visit, Mirror], Awaitable[Answer]],
) -> Callable[[Visit], Awaitable[Answer]]:
    """Wrap a page function, so that it gets the mirror of the repository that the path names.

    If the function finds no such branch, commit or file, its error is shown in the frame. The
    warnings there may explain it, as when a push has not fully arrived.
    """

    async def show(visit: Visit) -> Answer:
        mirror = await mirror_of(visit)
        try:
            return await page(visit, mirror)
        except ApiError as error:
            if error.slug != "not-found":
                raise
            data = {"missing": error}
            return await show_in_repo(visit, mirror, "git/repo.html", data, status=404)

    return show


async def people_in(peer: Peer, form: Mapping[str, str], field: str) -> list[FeedId]:
    """Resolve the names or ids that a form field lists with commas. Raises ApiError."""
    texts = filter(None, map(clean_pasted, split_commas(form.get(field, ""))))
    return [await asyncio.to_thread(_resolve_person, peer, text) for text in texts]


def _resolve_person(peer: Peer, text: str) -> FeedId:
    """Resolve a name or id. Only known people match by name, since anybody can take a name."""
    feed = text if is_feed_id(text) else feed_in(text)
    if feed:
        return FeedId(feed)
    named = feeds_named(peer, peer.id, text.removeprefix("@"))
    # Somebody who has moved to a new identity is one person, under the key that the user follows.
    people = {*map(network_of(peer, peer.id).preferred, named)}
    # The user and those whom they follow (relation 1) win over members of their circles and groups.
    followed = [person for person in people if person == peer.id or peer.relation(person) == 1]
    matches = followed or [person for person in people if person in peer.known()]
    if len(matches) != 1:
        message = N_(
            "You know nobody called {name}, or several people. Enter the person's id.",
            name=clean_line(text, 60),
        )
        raise ApiError("usage", message)
    return matches[0]


def ties_with(peer: Peer, feed: FeedId) -> list[Tie]:
    """Return the repositories that depend on a feed: those that it pushed to, created or owns.

    This is the app's hook ``ties``, by which the peer learns what would lack messages without the
    feed. It is called in a thread.
    """
    rows = [row for sql in (_PUSHED, _OWNED) for row in read_both(peer, sql, feed, REPOS_MAX)]
    # ``_OWNED`` finds only the repositories that the feed has created.
    rows += [(repo.id,) for repo in handed_to(peer, feed)]
    repos = filter(None, (get_repo(peer, repo_id) for (repo_id,) in dict.fromkeys(rows)))
    return [Tie("repository", N_("Repository"), repo.name, repo_path(repo)) for repo in repos]
