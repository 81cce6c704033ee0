"""Lists of repositories; creating, forking and starring one."""

import asyncio

from lichen.apps.git.pages.frame import NO_PAGE, number_in, repo_of, repo_path, show_in_repo
from lichen.apps.git.pages.people import people_in
from lichen.apps.git.repos import reading, writing
from lichen.apps.git.repos.finding import SEARCHED_MAX, open_repo
from lichen.apps.git.repos.keeping import kept_repos
from lichen.apps.git.repos.mirror import Mirror
from lichen.apps.git.repos.reading import Repo
from lichen.feed.pasted import clean_pasted
from lichen.feed.refs import RefError, extract_ref, is_msg_id
from lichen.node.errors import ApiError
from lichen.node.page import Answer, Moved, Shown, Visit
from lichen.node.paths import message_of, segment_of
from lichen.node.peer import Peer
from lichen.people.circle import circle_of
from lichen.store.views.queries import EVERYTHING

PAGE_REPOS = 50
"""Repositories on one page."""
FORKS_MAX = 200
"""Forks, and forks of those, on one page."""


async def show_repos(visit: Visit, fault: ApiError | None = None) -> Answer:
    """List all repositories or the kept ones; ``q`` is a part of a name, or a URL to open."""
    peer, asked = visit.peer, clean_pasted(visit.query.get("q", ""))
    if is_msg_id(key := extract_ref(asked)):
        return Moved(f"/git/{segment_of(key)}")
    await reading.folded(peer)
    is_kept, before = bool(visit.query.get("kept")), number_in(visit.query, "before") or EVERYTHING
    repos, after = await asyncio.to_thread(_page, peer, asked.casefold(), is_kept, before)
    data = {"repos": repos, "next": after, "q": asked, "is_kept": is_kept, "typed": visit.form}
    faces = await peer.faces({repo.owner for repo in repos})
    return Shown("git/list.html", data | {"faces": faces, "fault": fault}, 400 if fault else 200)


def _page(peer: Peer, asked: str, is_kept: bool, before: int) -> tuple[list[Repo], int]:
    limit = SEARCHED_MAX if asked else PAGE_REPOS + 1
    repos = kept_repos(peer) if is_kept else reading.list_repos(peer, limit=limit, before=before)
    repos = [
        each
        for each in repos
        if each.received_no < before and asked in f"{each.name} {each.description}".casefold()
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
        repo = await writing.create_repo(visit.peer, name, description=description, recps=recps)
    except ApiError as error:
        return await show_repos(visit, error)
    return Moved(repo_path(repo))


async def show_forks(visit: Visit, mirror: Mirror) -> Answer:
    """List the forks of a repository, and theirs."""

    def read() -> list[Repo]:
        found, hidden = [mirror.repo], circle_of(visit.peer, visit.peer.id).hidden
        for repo in found:
            found += reading.forks_of(visit.peer, repo, max(0, FORKS_MAX - len(found)))
        return [each for each in found[1:] if each.owner not in hidden]

    forks = await asyncio.to_thread(read)
    people = (each.owner for each in forks)
    return await show_in_repo(visit, mirror, "git/forks.html", {"forks": forks}, people)


async def fork(visit: Visit) -> Answer:
    """Publish a fork."""
    name = visit.form.get("name", "").strip()
    return Moved(repo_path(await writing.fork_repo(visit.peer, await repo_of(visit), name)))


async def star(visit: Visit) -> Answer:
    """Give a star, or take it back."""
    repo = await repo_of(visit)
    await writing.star_repo(visit.peer, repo, bool(visit.form.get("starred")))
    return Moved(repo_path(repo))


async def open_message(visit: Visit) -> Answer:
    """Lead from a message to the page of its repository that shows it."""
    try:
        said = reading.get_said(visit.peer, message_of(visit.path["message"]))
    except RefError:
        said = None
    if said is None:
        raise ApiError("not-found", NO_PAGE)
    page = {
        "git-update": f"/activity?before={said.received_no + 1}",
        "git-release": "/releases",
        "git-maintainers": "/people",
    }.get(str(said.content.get("type")), "")
    key = said.content.get("repo")
    repo = await open_repo(visit.peer, key if page and is_msg_id(key) else said.key)
    return Moved(repo_path(repo) + page)
