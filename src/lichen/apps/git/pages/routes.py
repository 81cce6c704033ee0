"""The routes and watches of all pages of the git app, which ``app.py`` loads on first use.

A ``Page`` is a path and its function, for ``GET`` unless it names a method. ``{repo}`` is a
repository's id. ``in_repo`` passes a function the peer's up-to-date bare repository; one that is
not wrapped does its own lookup. A ``Watch`` is a query that an open page runs again when messages
arrive. ``everyday`` opens routes to paired devices, such as the user's phone; the others work only
on the peer's computer.
"""

from typing import NoReturn

from msgspec.structs import replace

from lichen.appkit.forms import form_page
from lichen.apps.git.issues import pages as issues
from lichen.apps.git.pages import code, history, repos
from lichen.apps.git.pages.frame import in_repo
from lichen.apps.git.process import no_git_hosting
from lichen.apps.git.team import pages as team
from lichen.node.interface.processes import HAS_SHELL
from lichen.sdk.web import Page, Visit, Watch, everyday

_EXPORTS = (
    Page("/git/{repo}.git/info/refs", code.advertise, is_fetch=True),
    Page("/git/{repo}.git/git-upload-pack", code.upload, "POST", is_fetch=True),
    Page("/git/{repo}/source.zip", in_repo(code.send_archive)),
)
"""The routes that hand out a whole repository. A phone is easily lost, so it gets none.

The two with ``is_fetch`` serve ``git clone http://…``, which sends a token and has no session.
"""
PAGES: tuple[Page, ...] = _EXPORTS + everyday(
    *issues.PAGES,
    *form_page("/git", repos.show_repos, repos.create),
    Page("/git/message/{message}", repos.open_message),
    Page("/git/{repo}", in_repo(code.show_code)),
    Page("/git/{repo}/raw", in_repo(code.send_file)),
    Page("/git/{repo}/commits", in_repo(history.show_commits)),
    Page("/git/{repo}/commit/{sha}", in_repo(history.show_commit)),
    Page("/git/{repo}/compare", in_repo(history.show_comparison)),
    Page("/git/{repo}/branches", in_repo(history.show_branches)),
    Page("/git/{repo}/branches", in_repo(history.choose_default_branch), "POST"),
    Page("/git/{repo}/activity", in_repo(history.show_activity)),
    Page("/git/{repo}/releases", in_repo(repos.show_releases)),
    Page("/git/{repo}/releases", in_repo(repos.create_release), "POST"),
    Page("/git/{repo}/forks", in_repo(repos.show_forks)),
    Page("/git/{repo}/forks", repos.fork, "POST"),
    Page("/git/{repo}/star", repos.star, "POST"),
    Page("/git/{repo}/people", in_repo(team.show_people)),
    Page("/git/{repo}/people", in_repo(team.change_people), "POST"),
    Page("/git/{repo}/people/change", in_repo(team.show_change)),
    Page("/git/{repo}/copies", in_repo(team.ask_for_copies), "POST"),
    Page("/git/{repo}/keep", in_repo(team.keep_repo), "POST"),
)
WATCHES: tuple[Watch, ...] = everyday(
    *issues.WATCHES,
    Watch("git.changed", repos.watch_repo),
    Watch("git.names", repos.watch_names),
)


async def _refuse(_visit: Visit) -> NoReturn:
    raise no_git_hosting()


# Git hosting does not work on Windows. The pages exist there, but only say so.
if not HAS_SHELL:
    PAGES = tuple(replace(page, function=_refuse) for page in PAGES)
