"""The releases of a repository, and the form for a new one."""

import asyncio

from lichen.apps.git.pages.frame import number_in, repo_path, show_in_repo
from lichen.apps.git.repos.mirror import Mirror
from lichen.apps.git.repos.view import PrivateReleasesView, ReleasesView
from lichen.apps.git.viewer.releases import publish_release, releases_of
from lichen.apps.git.viewer.trees import TAGS, newest_first
from lichen.node.errors import ApiError
from lichen.node.page import Answer, Moved, Visit

PAGE_RELEASES = 20
"""The number of releases on one page."""


async def show_releases(visit: Visit, mirror: Mirror, error: ApiError | None = None) -> Answer:
    """List releases, newest first."""
    peer, skip = visit.peer, number_in(visit.query, "skip")
    if mirror.repo.is_private:
        await peer.private.folded(PrivateReleasesView.name)
    else:
        await peer.folded(ReleasesView.name)
    found = await asyncio.to_thread(releases_of, peer, mirror, skip, PAGE_RELEASES + 1)
    data = {
        "releases": found[:PAGE_RELEASES],
        "next": skip + PAGE_RELEASES if found[PAGE_RELEASES:] else 0,
        "tags": newest_first(ref.removeprefix(TAGS) for ref in mirror.refs if ref.startswith(TAGS)),
        "may_push": peer.id in mirror.trust.counted,
        "typed": visit.form,
        "fault": error,
    }
    people, status = (each.author for each in found), 400 if error else 200
    return await show_in_repo(visit, mirror, "git/releases.html", data, people, status)


async def publish(visit: Visit, mirror: Mirror) -> Answer:
    """Publish a release."""
    tag, title, text = (visit.form.get(name, "") for name in ("tag", "title", "text"))
    try:
        await publish_release(visit.peer, mirror, tag, title, text, list(visit.uploads.values()))
    except ApiError as error:
        return await show_releases(visit, mirror, error)
    return Moved(f"{repo_path(mirror.repo)}/releases")
