"""The git app as the peer takes it: repositories, with the parts for issues and for pages."""

from lichen.apps.git.browsing.part import PART as BROWSING
from lichen.apps.git.issues.part import PART as ISSUES
from lichen.apps.git.repos.view import PrivateReposView, ReposView
from lichen.apps.git.work import keeping_repos
from lichen.node.app import App
from lichen.node.later import later
from lichen.node.peer import Peer
from lichen.node.private.messages import Opened

_METHODS = later("lichen.apps.git.service:METHODS")


def _private_path(peer: Peer, opened: Opened) -> str | None:
    paths = (part.private_path(peer, opened) for part in (ISSUES, BROWSING) if part.private_path)
    return next(filter(None, paths), None)


APP = App(
    name="git",
    package="lichen.apps.git",
    views=(ReposView(), *ISSUES.views, *BROWSING.views),
    private_views=(PrivateReposView(), *ISSUES.private_views, *BROWSING.private_views),
    methods=later(lambda: {**_METHODS, **ISSUES.methods, **BROWSING.methods}),
    pages=later(lambda: (*ISSUES.pages, *BROWSING.pages)),
    # Named one by one, so that a public token still reads the twins of public repositories.
    private_pages=later(lambda: tuple(page.path for page in (*ISSUES.pages, *BROWSING.pages))),
    private_path=_private_path,
    watches=later(lambda: (*ISSUES.watches, *BROWSING.watches)),
    places=BROWSING.places,
    kinds=(*ISSUES.kinds, *BROWSING.kinds),
    work=keeping_repos,
    ties=later("lichen.apps.git.ties:ties_with"),
)
