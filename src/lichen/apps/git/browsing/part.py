"""What the pages of repositories add to the app."""

from collections.abc import Mapping

from lichen.apps.git.browsing.view import PrivateReleasesView, ReleasesView
from lichen.feed.canonical import JsonValue
from lichen.feed.message import MsgId
from lichen.node.app import App, Kind, Place
from lichen.node.later import later
from lichen.node.paths import segment_of
from lichen.node.peer import Peer
from lichen.node.private.messages import Opened
from lichen.words import N_


def _title(content: Mapping[str, JsonValue]) -> str:
    if isinstance(refs := content.get("refs"), dict):
        return ", ".join(name.split("/", 2)[-1] for name in refs)
    title = content.get("name") or content.get("title")
    return title if isinstance(title, str) else ""


def _path(key: MsgId) -> str:
    return f"/git/message/{segment_of(key)}"


def _private_path(_peer: Peer, opened: Opened) -> str | None:
    is_ours = any(kind.type == opened.content.get("type") for kind in PART.kinds)
    return _path(opened.stored.key) if is_ours else None


PART: App = App(
    name="git",
    package="lichen.apps.git",
    views=(ReleasesView(),),
    private_views=(PrivateReleasesView(),),
    pages=later("lichen.apps.git.pages.table:PAGES"),
    watches=later("lichen.apps.git.pages.table:WATCHES"),
    private_path=_private_path,
    places=(Place("/git", N_("Repositories"), "repo", 40),),
    kinds=(
        Kind("git-repo", N_("Repository"), _title, "git/kind.html", _path, on_home=True),
        Kind("git-update", N_("Push"), _title, "git/kind.html", _path, on_home=True),
        Kind("git-release", N_("Release"), _title, "git/kind.html", _path, on_home=True),
        Kind("git-maintainers", N_("Maintainers"), _title, "git/kind.html", _path),
    ),
)
