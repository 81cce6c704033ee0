"""The pages that list and manage repositories: forks, stars and releases.

``routes.py`` maps paths to these functions. A ``Visit`` is one request, and a ``Mirror`` is this
peer's bare repository. A repository is *kept* if the user created, cloned or starred it, so that
the peer fetches its *packs*, the files of git objects. ``hidden`` are the people whom the user
blocks or mutes, or whom others' blocks hide.

A ``watch_…`` function is a query that an open page runs again when messages arrive. In a page's
data, ``next`` is the ``?before=`` or ``?skip=`` of the following page, or 0 if there is none.
"""

import asyncio
from contextlib import suppress

from lichen.appkit.forms import shown_form
from lichen.appkit.own_circles import own_circles
from lichen.apps.git.content import Repo
from lichen.apps.git.pages.frame import (
    NO_PAGE,
    people_in,
    repo_of,
    repo_path,
    show_in_repo,
    state_of,
)
from lichen.apps.git.repos import actions, queries
from lichen.apps.git.repos.mirror import Mirror, builders_of, has_new_packs
from lichen.apps.git.repos.queries import SEARCHED_MAX, get_repo, open_repo
from lichen.apps.git.repos.replication import kept_repos
from lichen.apps.git.viewer.objects import TAGS, newest_first
from lichen.apps.git.viewer.releases import publish_release, releases_folded, releases_of
from lichen.feed.canonical import JsonValue
from lichen.feed.pasted import clean_pasted
from lichen.feed.refs import RefError, extract_ref, is_msg_id
from lichen.sdk import EVERYTHING, ApiError, Peer, network_of
from lichen.sdk.web import Answer, Moved, Visit, message_of, query_number, segment_of
from lichen.text.search_keys import word_filter

PAGE_REPOS = 50
FORKS_MAX = 200
"""The size of the tree of forks that is read, with its root. Anybody can add to it."""
NAMES_MAX = 100
"""The number of repositories that one call of ``watch_names`` may ask about."""
PAGE_RELEASES = 20


async def show_repos(visit: Visit, error: ApiError | None) -> Answer:
    """List all repositories, or with ``?kept=`` the kept ones, and the form for a new one.

    ``?q=`` has words of a name or description, or a repository's URL or id to open. ``error`` is
    why ``create`` has refused the form.
    """
    peer = visit.peer
    search = clean_pasted(visit.query.get("q", ""))
    if is_msg_id(repo_id := extract_ref(search)):
        return Moved(f"/git/{segment_of(repo_id)}")
    await queries.folded(peer)  # until the views have the stored messages
    is_kept = bool(visit.query.get("kept"))
    before = query_number(visit, "before") or EVERYTHING
    repos, next_before = await asyncio.to_thread(_page_of_repos, peer, search, is_kept, before)
    data = {"repos": repos, "next": next_before, "q": search, "is_kept": is_kept}
    faces = await peer.faces({repo.owner for repo in repos})
    # The circles are choices in the form, which the page's JSON form (its twin) does not need.
    circles = (
        {} if visit.is_twin else {circle.id: circle.name for circle in await own_circles(peer)}
    )
    return shown_form(visit, "git/list.html", data | {"faces": faces, "circles": circles}, error)


def _page_of_repos(peer: Peer, search: str, is_kept: bool, before: int) -> tuple[list[Repo], int]:
    """Return a page of repositories, last received first, and the next page's ``before``.

    ``before`` is a ``received_no``, a position in this peer's log. Blocking.
    """
    # A search filters here and not in the database, so it reads many more than it shows.
    limit = SEARCHED_MAX if search else PAGE_REPOS + 1
    repos = kept_repos(peer) if is_kept else queries.list_repos(peer, limit=limit, before=before)
    has_words = word_filter(search)
    repos = [
        repo
        for repo in repos
        if repo.received_no < before and has_words(f"{repo.name} {repo.description}")
    ]
    # The list of kept repositories leaves out only blocked owners, in ``kept_repos``. The full list
    # drops hidden owners after the page is cut, so a page can be short and still have a next one.
    hidden = () if is_kept else network_of(peer, peer.id).hidden
    visible = [repo for repo in repos[:PAGE_REPOS] if repo.owner not in hidden]
    next_before = repos[PAGE_REPOS - 1].received_no if repos[PAGE_REPOS:] else 0
    return visible, next_before


async def create(visit: Visit) -> Answer:
    """Publish a repository. Naming readers or a circle makes it private."""
    name, description = (visit.form.get(field, "").strip() for field in ("name", "description"))
    readers = await people_in(visit.peer, visit.form, "readers")
    # None is public, unless there is a circle. An empty list is private for the user alone.
    recps = readers if readers or "private" in visit.form else None
    circle = visit.form.get("circle", "")
    repo = await actions.create_repo(
        visit.peer, name, description=description, recps=recps, circle=circle
    )
    return Moved(repo_path(repo))


async def show_forks(visit: Visit, mirror: Mirror) -> Answer:
    """List the direct and indirect forks of a repository."""

    def read() -> list[Repo]:
        tree = [mirror.repo]
        hidden = network_of(visit.peer, visit.peer.id).hidden
        for repo in tree:  # also visits the forks that it appends
            tree += queries.forks_of(visit.peer, repo, max(0, FORKS_MAX - len(tree)))
        return [repo for repo in tree[1:] if repo.owner not in hidden]

    forks = await asyncio.to_thread(read)
    people = (fork.owner for fork in forks)
    return await show_in_repo(visit, mirror, "git/forks.html", {"forks": forks}, people)


async def fork(visit: Visit) -> Answer:
    """Publish a fork."""
    name = visit.form.get("name", "").strip()
    return Moved(repo_path(await actions.fork_repo(visit.peer, await repo_of(visit), name)))


async def star(visit: Visit) -> Answer:
    """Star or unstar a repository."""
    repo = await repo_of(visit)
    await actions.star_repo(visit.peer, repo, bool(visit.form.get("starred")))
    return Moved(repo_path(repo))


async def open_message(visit: Visit) -> Answer:
    """Redirect from a message to the page of its repository that shows it.

    The cards of repositories, pushes, releases and lists of maintainers link here, since such a
    link is made from the message's id alone.
    """
    message = None
    with suppress(RefError):
        message = queries.get_message(visit.peer, message_of(visit.path["message"]))
    if message is None:
        raise ApiError("not-found", NO_PAGE)
    page = {
        # The list starts with this push.
        "git-update": f"/activity?before={message.received_no + 1}",
        "git-release": "/releases",
        "git-maintainers": "/people",
    }.get(str(message.content.get("type")), "")
    repo_id = message.content.get("repo")
    # Any other message is taken to be the one that created the repository.
    repo = await open_repo(visit.peer, repo_id if page and is_msg_id(repo_id) else message.key)
    return Moved(repo_path(repo) + page)


async def watch_repo(visit: Visit) -> JsonValue:
    """Return the label of a button to reload, if a repository's page is stale; else None.

    ``?state=`` is ``state_of`` from when the page was rendered. This reads the mirror as it was
    last built, and starts no git process. So it also looks for packs that have arrived since.
    """
    with suppress(RefError):
        builder = builders_of(visit.peer).get(message_of(visit.query.get("repo", "")))
        if builder and (mirror := builder.mirror):
            state = await asyncio.to_thread(state_of, visit.peer, mirror)
            if state != visit.query.get("state") or has_new_packs(visit.peer, mirror):
                return {"text": visit.words.gettext("Show what has arrived")}
    return None


async def watch_names(visit: Visit) -> JsonValue:
    """Return the current names of the public repositories that ``?of=`` lists with commas.

    A message's card shows the name with which its repository was created, and a script replaces it.
    """

    def read() -> JsonValue:
        names: dict[str, JsonValue] = {}
        for segment in visit.query.get("of", "").split(",")[:NAMES_MAX]:
            with suppress(RefError):
                if (repo := get_repo(visit.peer, message_of(segment))) and not repo.is_private:
                    names[segment] = {"text": repo.name}
        return names

    return await asyncio.to_thread(read)


async def show_releases(visit: Visit, mirror: Mirror, error: ApiError | None = None) -> Answer:
    """List releases, newest first, with the form for a new one.

    ``error`` is why ``create_release`` has refused the form, which is filled again from ``typed``.
    """
    peer = visit.peer
    skip = query_number(visit, "skip") or 0
    await releases_folded(peer, mirror.repo)
    releases = await asyncio.to_thread(releases_of, peer, mirror, skip, PAGE_RELEASES + 1)
    data = {
        "releases": releases[:PAGE_RELEASES],
        "next": skip + PAGE_RELEASES if releases[PAGE_RELEASES:] else 0,
        "tags": newest_first(ref.removeprefix(TAGS) for ref in mirror.refs if ref.startswith(TAGS)),
        "may_push": peer.id in mirror.trust.counted,
        "typed": visit.form,
        "fault": error,
    }
    people = (release.author for release in releases)
    status = 400 if error else 200
    return await show_in_repo(visit, mirror, "git/releases.html", data, people, status=status)


async def create_release(visit: Visit, mirror: Mirror) -> Answer:
    """Publish a release."""
    tag, title, text = (visit.form.get(name, "") for name in ("tag", "title", "text"))
    try:
        await publish_release(
            visit.peer, mirror, tag, title=title, text=text, files=list(visit.uploads.values())
        )
    except ApiError as error:
        return await show_releases(visit, mirror, error)
    return Moved(f"{repo_path(mirror.repo)}/releases")
