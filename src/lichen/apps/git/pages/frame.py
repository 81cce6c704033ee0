"""What a repository's pages share: its lookup, links to it, and the data of ``git/repo.html``."""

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
"""The number of repositories listed for one person, who can create any number."""
_OWNED = "SELECT key FROM git_repos WHERE owner = ? LIMIT ?"
_PUSHED = "SELECT DISTINCT repo FROM git_messages WHERE author = ? AND type = 'git-update' LIMIT ?"


class Heading(msgspec.Struct, frozen=True):
    """The header above the tabs. ``state`` changes when refs or packs do."""

    upstream: Repo | None
    stars: int
    is_starred: bool
    warnings: list[str]
    state: str
    circle: tuple[MsgId, str] | None
    """The id and name of the circle that the repository belongs to."""


def repo_path(repo: Repo) -> str:
    """Return the path of a repository's main page."""
    return f"/git/{segment_of(repo.id)}"


async def repo_of(visit: Visit) -> Repo:
    """Return the repository that ``{repo}`` in the path names. Raises ApiError."""
    try:
        key = message_of(visit.path["repo"])
    except RefError:
        raise ApiError("not-found", NO_PAGE) from None
    return await open_repo(visit.peer, key)


async def mirror_of(visit: Visit) -> Mirror:
    """Return the mirror of the repository that the path names. Raises ApiError."""
    return await open_mirror(visit.peer, await repo_of(visit))


def state_of(peer: Peer, mirror: Mirror) -> str:
    """Return a digest that changes when refs or packs do."""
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
    """Return a page that extends ``git/repo.html``; it gets ``repo``, ``root`` and ``faces``."""
    peer = visit.peer
    repo = mirror.repo

    def read() -> Heading:
        stars = stars_of(peer, repo)
        warnings = [visit.words.translate(each) for each in warnings_of(peer, mirror)]
        upstream = get_repo(peer, repo.upstream)
        circles = peer.circles.in_group(repo.group) if repo.group else []
        latest = followed_community(peer, circles[0]).latest if circles else None
        circle = (latest.id, latest.name) if latest else None
        state = state_of(peer, mirror)
        return Heading(upstream, len(stars), peer.id in stars, warnings, state, circle)

    heading = await asyncio.to_thread(read)
    faces = await peer.faces({repo.owner, *people})
    frame = {"repo": repo, "root": repo_path(repo), "heading": heading, "faces": faces}
    return Shown(template, {**frame, **data}, status)


def in_repo(
    page: Callable[[Visit, Mirror], Awaitable[Answer]],
) -> Callable[[Visit], Awaitable[Answer]]:
    """Pass a page its mirror. A not-found error is shown below the warnings that explain it."""

    async def show(visit: Visit) -> Answer:
        mirror = await mirror_of(visit)
        try:
            return await page(visit, mirror)
        except ApiError as error:
            if error.slug != "not-found":
                raise
            return await show_in_repo(visit, mirror, "git/repo.html", {"missing": error}, (), 404)

    return show


async def people_in(peer: Peer, form: Mapping[str, str], field: str) -> list[FeedId]:
    """Resolve the names or ids in a form field. Raises ApiError."""
    texts = filter(None, map(clean_pasted, split_commas(form.get(field, ""))))
    return [await asyncio.to_thread(_person, peer, text) for text in texts]


def _person(peer: Peer, text: str) -> FeedId:
    """Resolve a name or id. Only known people match by name, since anybody can take a name."""
    if feed := text if is_feed_id(text) else feed_in(text):
        return FeedId(feed)
    named = feeds_named(peer, peer.id, text.removeprefix("@"))
    newest = {*map(network_of(peer, peer.id).preferred, named)}
    followed = [each for each in newest if each == peer.id or peer.relation(each) == 1]
    found = followed or [each for each in newest if each in peer.known()]
    if len(found) != 1:
        words = N_(
            "You know nobody called {name}, or several people. Enter the person's id.",
            name=clean_line(text, 60),
        )
        raise ApiError("usage", words)
    return found[0]


def ties_with(peer: Peer, feed: FeedId) -> list[Tie]:
    """Return the repositories that would lack commits without a feed."""
    rows = [row for sql in (_PUSHED, _OWNED) for row in read_both(peer, sql, feed, REPOS_MAX)]
    rows += [(repo.id,) for repo in handed_to(peer, feed)]
    repos = filter(None, (get_repo(peer, key) for (key,) in dict.fromkeys(rows)))
    return [Tie("repository", N_("Repository"), repo.name, repo_path(repo)) for repo in repos]
