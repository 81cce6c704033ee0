"""The pages that list and manage repositories: forks, stars and releases."""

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
NAMES_MAX = 100
"""The number of repositories that one page may ask about."""
PAGE_RELEASES = 20


async def show_repos(visit: Visit, error: ApiError | None) -> Answer:
    """List all repositories or the kept ones. ``q`` is part of a name, or a URL to open."""
    peer = visit.peer
    search = clean_pasted(visit.query.get("q", ""))
    if is_msg_id(key := extract_ref(search)):
        return Moved(f"/git/{segment_of(key)}")
    await queries.folded(peer)
    is_kept = bool(visit.query.get("kept"))
    before = query_number(visit, "before") or EVERYTHING
    repos, after = await asyncio.to_thread(_page, peer, search, is_kept, before)
    data = {"repos": repos, "next": after, "q": search, "is_kept": is_kept}
    faces = await peer.faces({repo.owner for repo in repos})
    circles = {} if visit.is_twin else {each.id: each.name for each in await own_circles(peer)}
    return shown_form(visit, "git/list.html", data | {"faces": faces, "circles": circles}, error)


def _page(peer: Peer, search: str, is_kept: bool, before: int) -> tuple[list[Repo], int]:
    limit = SEARCHED_MAX if search else PAGE_REPOS + 1
    repos = kept_repos(peer) if is_kept else queries.list_repos(peer, limit=limit, before=before)
    has_words = word_filter(search)
    repos = [
        each
        for each in repos
        if each.received_no < before and has_words(f"{each.name} {each.description}")
    ]
    hidden = () if is_kept else network_of(peer, peer.id).hidden
    shown = [each for each in repos[:PAGE_REPOS] if each.owner not in hidden]
    return shown, repos[PAGE_REPOS - 1].received_no if repos[PAGE_REPOS:] else 0


async def create(visit: Visit) -> Answer:
    """Publish a repository. Naming readers or a circle makes it private."""
    name, description = (visit.form.get(each, "").strip() for each in ("name", "description"))
    readers = await people_in(visit.peer, visit.form, "readers")
    recps = readers if readers or "private" in visit.form else None
    circle = visit.form.get("circle", "")
    repo = await actions.create_repo(
        visit.peer, name, description=description, recps=recps, circle=circle
    )
    return Moved(repo_path(repo))


async def show_forks(visit: Visit, mirror: Mirror) -> Answer:
    """List the direct and indirect forks of a repository."""

    def read() -> list[Repo]:
        found = [mirror.repo]
        hidden = network_of(visit.peer, visit.peer.id).hidden
        for repo in found:
            found += queries.forks_of(visit.peer, repo, max(0, FORKS_MAX - len(found)))
        return [each for each in found[1:] if each.owner not in hidden]

    forks = await asyncio.to_thread(read)
    people = (each.owner for each in forks)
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
    """Redirect from a message to the page of its repository that shows it."""
    message = None
    with suppress(RefError):
        message = queries.get_message(visit.peer, message_of(visit.path["message"]))
    if message is None:
        raise ApiError("not-found", NO_PAGE)
    page = {
        "git-update": f"/activity?before={message.received_no + 1}",
        "git-release": "/releases",
        "git-maintainers": "/people",
    }.get(str(message.content.get("type")), "")
    key = message.content.get("repo")
    repo = await open_repo(visit.peer, key if page and is_msg_id(key) else message.key)
    return Moved(repo_path(repo) + page)


async def watch_repo(visit: Visit) -> JsonValue:
    """Report whether pushes or packs have arrived since ``state``. Starts no process."""
    with suppress(RefError):
        builder = builders_of(visit.peer).get(message_of(visit.query.get("repo", "")))
        if builder and (mirror := builder.mirror):
            state = await asyncio.to_thread(state_of, visit.peer, mirror)
            if state != visit.query.get("state") or has_new_packs(visit.peer, mirror):
                return {"text": visit.words.gettext("Show what has arrived")}
    return None


async def watch_names(visit: Visit) -> JsonValue:
    """Return the current names of the repositories in ``of``."""

    def read() -> JsonValue:
        names: dict[str, JsonValue] = {}
        for segment in visit.query.get("of", "").split(",")[:NAMES_MAX]:
            with suppress(RefError):
                if (repo := get_repo(visit.peer, message_of(segment))) and not repo.is_private:
                    names[segment] = {"text": repo.name}
        return names

    return await asyncio.to_thread(read)


async def show_releases(visit: Visit, mirror: Mirror, error: ApiError | None = None) -> Answer:
    """List releases, newest first."""
    peer = visit.peer
    skip = query_number(visit, "skip") or 0
    await releases_folded(peer, mirror.repo)
    found = await asyncio.to_thread(releases_of, peer, mirror, skip, PAGE_RELEASES + 1)
    data = {
        "releases": found[:PAGE_RELEASES],
        "next": skip + PAGE_RELEASES if found[PAGE_RELEASES:] else 0,
        "tags": newest_first(ref.removeprefix(TAGS) for ref in mirror.refs if ref.startswith(TAGS)),
        "may_push": peer.id in mirror.trust.counted,
        "typed": visit.form,
        "fault": error,
    }
    people = (each.author for each in found)
    status = 400 if error else 200
    return await show_in_repo(visit, mirror, "git/releases.html", data, people, status)


async def create_release(visit: Visit, mirror: Mirror) -> Answer:
    """Publish a release."""
    tag, title, text = (visit.form.get(name, "") for name in ("tag", "title", "text"))
    try:
        await publish_release(visit.peer, mirror, tag, title, text, list(visit.uploads.values()))
    except ApiError as error:
        return await show_releases(visit, mirror, error)
    return Moved(f"{repo_path(mirror.repo)}/releases")
