"""The built-in apps, one folder each, and the loading of all apps."""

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

    ``PACKAGES`` has only the former, and reads no files.
    """
    from lichen.apps.installed import installed_packages  # noqa: PLC0415 (not for --help)

    return (*PACKAGES, *installed_packages())


def load_apps() -> "Apps":
    """Import every app, ``PACKAGE.app.APP``; an installed one that cannot be is left out.

    Raises ApiError when two apps use one name.
    """
    # Not at the top: code that only parses message contents needs no peer.
    from lichen.apps.installed import load  # noqa: PLC0415

    return load(PACKAGES)


all_apps = load_apps
