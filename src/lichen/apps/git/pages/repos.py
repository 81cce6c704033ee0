"""Lists of repositories; creating, forking and starring one; live updates."""

import asyncio
from contextlib import suppress

from lichen.apps.git.content import Repo
from lichen.apps.git.pages.frame import (
    NO_PAGE,
    number_in,
    repo_of,
    repo_path,
    show_in_repo,
    state_of,
)
from lichen.apps.git.pages.people import people_in
from lichen.apps.git.repos import actions, queries
from lichen.apps.git.repos.lookup import SEARCHED_MAX, open_repo
from lichen.apps.git.repos.mirror import Mirror, builders_of, has_new_packs
from lichen.apps.git.repos.queries import get_repo
from lichen.apps.git.repos.replication import kept_repos
from lichen.feed.canonical import JsonValue
from lichen.feed.pasted import clean_pasted
from lichen.feed.refs import RefError, extract_ref, is_msg_id
from lichen.node.errors import ApiError
from lichen.node.page import Answer, Moved, Shown, Visit
from lichen.node.paths import message_of, segment_of
from lichen.node.peer import Peer
from lichen.people.circle import circle_of
from lichen.store.views.queries import EVERYTHING

PAGE_REPOS = 50
"""The number of repositories on one page."""
FORKS_MAX = 200
"""The number of direct and indirect forks on one page."""
NAMES_MAX = 100
"""The number of repositories that one page may ask about."""


async def show_repos(visit: Visit, error: ApiError | None = None) -> Answer:
    """List all repositories or the kept ones. ``q`` is part of a name, or a URL to open."""
    peer, search = visit.peer, clean_pasted(visit.query.get("q", ""))
    if is_msg_id(key := extract_ref(search)):
        return Moved(f"/git/{segment_of(key)}")
    await queries.folded(peer)
    is_kept, before = bool(visit.query.get("kept")), number_in(visit.query, "before") or EVERYTHING
    repos, after = await asyncio.to_thread(_page, peer, search.casefold(), is_kept, before)
    data = {"repos": repos, "next": after, "q": search, "is_kept": is_kept, "typed": visit.form}
    faces = await peer.faces({repo.owner for repo in repos})
    return Shown("git/list.html", data | {"faces": faces, "fault": error}, 400 if error else 200)


def _page(peer: Peer, search: str, is_kept: bool, before: int) -> tuple[list[Repo], int]:
    limit = SEARCHED_MAX if search else PAGE_REPOS + 1
    repos = kept_repos(peer) if is_kept else queries.list_repos(peer, limit=limit, before=before)
    repos = [
        each
        for each in repos
        if each.received_no < before and search in f"{each.name} {each.description}".casefold()
    ]
    hidden = () if is_kept else circle_of(peer, peer.id).hidden
    shown = [each for each in repos[:PAGE_REPOS] if each.owner not in hidden]
    return shown, repos[PAGE_REPOS - 1].received_no if repos[PAGE_REPOS:] else 0


async def create(visit: Visit) -> Answer:
    """Publish a repository. Naming readers makes it private."""
    name, description = (visit.form.get(each, "").strip() for each in ("name", "description"))
    try:
        readers = await people_in(visit, "readers")
        recps = readers if readers or "private" in visit.form else None
        repo = await actions.create_repo(visit.peer, name, description=description, recps=recps)
    except ApiError as error:
        return await show_repos(visit, error)
    return Moved(repo_path(repo))


async def show_forks(visit: Visit, mirror: Mirror) -> Answer:
    """List the direct and indirect forks of a repository."""

    def read() -> list[Repo]:
        found, hidden = [mirror.repo], circle_of(visit.peer, visit.peer.id).hidden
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
    try:
        message = queries.get_message(visit.peer, message_of(visit.path["message"]))
    except RefError:
        message = None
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
