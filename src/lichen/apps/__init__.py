"""The built-in apps, one folder each, and the loading of all apps.

An app is a package whose module ``app`` declares it as ``APP``. Other Python distributions can add
*installed* apps, which ``installed.py`` finds. The command line imports this module even for
``--help``, so it imports the rest only when that is needed.
"""

from collections.abc import Sequence
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from lichen.node.runtime.apps import Apps

PACKAGES: Sequence[str] = (
    "lichen.apps.social",
    "lichen.apps.private",
    "lichen.apps.groups",
    "lichen.apps.circles",
    "lichen.apps.activity",
    "lichen.apps.gatherings",
    "lichen.apps.articles",
    "lichen.apps.bookmarks",
    "lichen.apps.moderation",
    "lichen.apps.git",
    "lichen.apps.market",
    "lichen.apps.mirror",
    # One line for each app that comes with Lichen.
)


def app_packages() -> Sequence[str]:
    """Return the package of every app: the built-in ones, then the installed ones.

    Finding the latter reads files. ``PACKAGES`` is enough for the built-in ones.
    """
    from lichen.apps.installed import installed_packages  # noqa: PLC0415 (not for --help)

    return (*PACKAGES, *installed_packages())


def all_apps() -> "Apps":
    """Import the ``APP`` of every app. An installed app that fails to load is left out.

    Raises ApiError when two apps use one name.
    """
    # Not at the top: code that only parses message contents needs no peer.
    from lichen.apps.installed import load  # noqa: PLC0415

    return load(PACKAGES)
