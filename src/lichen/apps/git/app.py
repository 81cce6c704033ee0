"""The git app: repositories, issues, pull requests and releases.

``APP`` declares its views, methods, pages and hooks to the peer. Every peer loads this module, but
most have no repository. So the rest of the app is named with ``later``, which imports it on first
use. The background task, Activity and a circle's page first check whether there is a repository.

A *kept* repository is one that the user created, cloned or starred; the background task fetches its
new pushes. In ``view.read``, True selects the tables of private repositories.
"""

import asyncio
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from functools import partial

from msgspec.structs import replace

from lichen.appkit.loops import app_loop
from lichen.appkit.readers import Purpose
from lichen.apps.git.repos import view
from lichen.feed.canonical import JsonValue
from lichen.feed.message import MsgId
from lichen.node.interface.processes import HAS_SHELL
from lichen.sdk import (
    ActivityItem,
    ApiError,
    App,
    Circle,
    Kind,
    NavItem,
    Opened,
    Peer,
    StoreError,
    cached,
    later,
    log,
)
from lichen.sdk.web import Shown, Visit, Watch, segment_of
from lichen.words import N_

LOOK_S = 1.0
"""How often to check whether messages or packs have arrived."""
FAILED_S = 60.0
"""The pause after an error, such as a full disk."""
_ANY_REPO = "SELECT key FROM git_repos WHERE received_no > 0 LIMIT 1"
_news = later("lichen.apps.git.news:items")
_show_repos = later("lichen.apps.git.pages.circle:show_part")


@asynccontextmanager
async def update_repos(peer: Peer) -> AsyncIterator[None]:
    """Update the kept repositories while the peer runs."""
    async with app_loop("git-updates", partial(_update_forever, peer)):
        yield


async def _update_forever(peer: Peer) -> None:
    """Refresh the kept repositories, once the peer has any repository."""
    updater = None
    while True:
        await asyncio.sleep(LOOK_S)
        try:
            if updater is not None:
                await updater.refresh()
            elif view.read_both(peer, _ANY_REPO):
                from lichen.apps.git.repos.replication import Updater  # noqa: PLC0415 (not until needed)

                updater = Updater(peer)
        except ApiError, StoreError:
            log.exception("git-keeping-failed")
            await asyncio.sleep(FAILED_S)


async def _is_used(visit: Visit) -> int:
    """Return 1 if the user has created, pushed to or stored a repository, or has a private one.

    The menu shows Repositories by itself from then on. Otherwise the answer is 0.
    """
    peer = visit.peer
    if not view.read_both(peer, _ANY_REPO):
        return 0
    if view.read(peer, True, _ANY_REPO):
        return 1
    # The private table also has votes and names, whether or not they are about a repository.
    own = """SELECT 1 FROM git_repos WHERE owner = ?1
        UNION ALL SELECT 1 FROM git_messages
        WHERE author = ?1 AND type IN ('git-update', 'git-maintainers') LIMIT 1"""
    return int(bool(view.read_both(peer, own, peer.id)) or any(peer.folder().glob("*.git")))


def _has_repos(peer: Peer) -> bool:
    return bool(view.read_both(peer, _ANY_REPO))


async def _list_news(peer: Peer, now_ms: float) -> list[ActivityItem]:
    """Return the app's items for Activity.

    ``cached`` asks for a repository again only after one of the two views has changed.
    """
    changes = peer.views.changes(view.ReposView.name)
    private_changes = peer.private.views.changes(view.PrivateReposView.name)
    return await _news(peer, now_ms) if cached(peer, _has_repos, changes, private_changes) else []


async def _circle_part(visit: Visit, circle: Circle | None) -> Shown | None:
    """Return the list of repositories for a private circle's page; None if it gets none."""
    peer = visit.peer
    if circle is None or circle.group is None:
        return None
    changes = peer.private.views.changes(view.PrivateReposView.name)
    has_any = cached(peer, _has_private_repos, changes)
    return await _show_repos(peer, circle.group) if has_any else None


def _has_private_repos(peer: Peer) -> bool:
    return bool(view.read(peer, True, _ANY_REPO))


def _repo_title(content: Mapping[str, JsonValue]) -> str:
    """Return the title of a message: the refs of a push, or else its name or title."""
    if isinstance(refs := content.get("refs"), dict):
        return ", ".join(name.split("/", 2)[-1] for name in refs)
    title = content.get("name") or content.get("title")
    return title if isinstance(title, str) else ""


def _message_path(key: MsgId) -> str:
    return f"/git/message/{segment_of(key)}"


def issue_path(key: str) -> str:
    """Return the path of the page of an issue or pull request."""
    return f"/issues/{segment_of(key)}"


_REPO_KINDS = (
    Kind("git-repo", N_("Repository"), _repo_title, "git/kind.html", _message_path, on_home=True),
    Kind("git-update", N_("Push"), _repo_title, "git/kind.html", _message_path, on_home=True),
    Kind("git-release", N_("Release"), _repo_title, "git/kind.html", _message_path, on_home=True),
    Kind("git-maintainers", N_("Maintainers"), _repo_title, "git/kind.html", _message_path),
)
_issue_title = later("lichen.apps.git.issues.content:title_of")
_private_issue_path = later("lichen.apps.git.issues.pages:path_of_message")
_PAGES = later("lichen.apps.git.pages.routes:PAGES")
_WATCHES = later("lichen.apps.git.pages.routes:WATCHES")
_USED = Watch("git.used", _is_used, is_everyday=True)


def _private_path(peer: Peer, opened: Opened) -> str | None:
    """Return the path of the page for a private message of this app; None for any other."""
    is_in_repo = any(kind.type == opened.content.get("type") for kind in _REPO_KINDS)
    issue: str | None = _private_issue_path(peer, opened)
    return issue or (_message_path(opened.stored.key) if is_in_repo else None)


def _purpose_of(content: Mapping[str, JsonValue]) -> Purpose:
    """Return whether a private message may go to the old key of somebody who has moved.

    Only a ``continuation`` may. The readers of a repository are fixed when it is created, so its
    later messages could not go to the new key.
    """
    return "beginning" if content.get("type") == "git-repo" else "continuation"


APP = App(
    name="git",
    package="lichen.apps.git",
    views=(view.ReposView(), view.IssuesView(), view.ReleasesView(), view.InvolvedView()),
    private_views=(
        view.PrivateReposView(),
        view.PrivateIssuesView(),
        view.PrivateReleasesView(),
        view.PrivateInvolvedView(),
    ),
    methods=later("lichen.apps.git.service:METHODS"),
    pages=_PAGES,
    # Listed one by one, so that a public token can still read public repositories as JSON.
    private_pages=later(lambda: tuple(page.path for page in _PAGES)),
    private_path=_private_path,
    watches=later(lambda: (_USED, *_WATCHES)),
    places=(NavItem("/git", N_("Repositories"), "repo", 40, used=_USED.name),),
    kinds=(
        *(
            Kind(name, label, _issue_title, "git/issues/kind.html", issue_path, on_home=True)
            for name, label in (("issue", N_("Issue")), ("pull-request", N_("Pull request")))
        ),
        Kind("issue-edit", N_("Change of an issue"), _issue_title, "git/issues/edited.html"),
        *_REPO_KINDS,
    ),
    purpose_of=_purpose_of,
    work=update_repos,
    ties=later("lichen.apps.git.pages.frame:ties_with"),
    activity=_list_news,
    circle_part=_circle_part,
    open_in_group=later("lichen.apps.git.team.matters:open_in_group"),
    open_with_member=later("lichen.apps.git.team.matters:open_with_member"),
)
# Git hosting does not work on Windows. Its messages are still passed on, and shown by their titles.
if not HAS_SHELL:
    _UNLINKED = tuple(replace(kind, template="", path=None) for kind in APP.kinds)
    APP = replace(APP, places=(), work=None, kinds=_UNLINKED, private_path=None)
    APP = replace(APP, activity=None, circle_part=None)
