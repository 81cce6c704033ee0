"""What issues and pull requests add to the app."""

from lichen.apps.git.issues.view import ISSUE, PULL, IssuesView, PrivateIssuesView
from lichen.node.app import App, Kind
from lichen.node.later import later
from lichen.node.paths import segment_of
from lichen.words import N_

_TITLE = later("lichen.apps.git.issues.content:title_of")


def issue_path(key: str) -> str:
    """Return the path of the page of an issue or pull request."""
    return f"/issues/{segment_of(key)}"


PART = App(
    name="git",
    package="lichen.apps.git",
    views=(IssuesView(),),
    private_views=(PrivateIssuesView(),),
    methods=later("lichen.apps.git.issues.service:METHODS"),
    pages=later("lichen.apps.git.issues.pages:PAGES"),
    watches=later("lichen.apps.git.issues.pages:WATCHES"),
    private_path=later("lichen.apps.git.issues.pages.showing:path_of_message"),
    kinds=(
        Kind(ISSUE, N_("Issue"), _TITLE, "git/issues/kind.html", issue_path, on_home=True),
        Kind(PULL, N_("Pull request"), _TITLE, "git/issues/kind.html", issue_path, on_home=True),
        Kind("issue-edit", N_("Change of an issue"), _TITLE, "git/issues/edited.html"),
    ),
)
