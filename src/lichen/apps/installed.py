"""Finds and loads the apps of other distributions, by the entry point group ``lichen.apps``.

The value of such an entry point is a package, whose module ``app`` declares the app as ``APP``. A
broken installed app must not stop the peer: it is left out, and the reason is kept for the user.
The command line imports this module too, so slow imports are deferred.
"""

import sys
from collections.abc import Sequence
from importlib import import_module
from pathlib import Path
from traceback import walk_tb
from typing import TYPE_CHECKING

from lichen.node.logs import log
from lichen.words import N_, add_locale

if TYPE_CHECKING:
    from lichen.node.interface.app import App
    from lichen.node.runtime.apps import Apps

GROUP = "lichen.apps"


def installed_packages() -> dict[str, str]:
    """Map the package of each installed app to the name of its distribution."""
    if not any(map(_has_apps, dict.fromkeys(sys.path))):
        return {}
    # This takes longer to import than a whole command, and is seldom needed.
    from importlib.metadata import entry_points  # noqa: PLC0415

    points = sorted(entry_points(group=GROUP), key=lambda point: (point.name, point.value))
    return {point.value: point.dist.name if point.dist else point.name for point in points}


def _has_apps(path_entry: str) -> bool:
    """Return whether an entry of ``sys.path`` has a distribution that declares apps.

    This is a quick check, which avoids importing ``importlib.metadata``. An empty entry means the
    working folder.
    """
    return any(
        f"[{GROUP}]".encode() in file.read_bytes()
        for file in Path(path_entry or ".").glob("*.*-info/entry_points.txt")
    )


def folder_of(package: str) -> Path:
    """Return a package's folder, which holds its templates, static files and translations."""
    return Path(next(iter(import_module(package).__path__)))


def load(packages: Sequence[str]) -> "Apps":
    """Import the built-in apps in ``packages``, and the installed ones.

    An error in a built-in app is not caught. Raises ApiError if two apps, or an app and Lichen, use
    the same name.
    """
    from lichen.node.runtime.apps import Apps, LeftOut, are_built_in, check_app, check_names  # noqa: PLC0415

    apps = [_import_app(package) for package in packages]
    left_out = []
    for package, distribution in installed_packages().items():
        try:
            app = _import_app(package)
            check_app(app)
            add_locale(folder_of(package) / "locale")
        except Exception as error:
            log.info("app-left-out", package=package, exc_info=True)
            reason = f"{type(error).__name__}: {error}"
            left_out.append(LeftOut(package, *_describe_failure(package, distribution, reason)))
        else:
            apps.append(app)
    # Checking the names imports every page and method. A test does it for the built-in apps.
    if not are_built_in(apps):
        from lichen.api.methods import methods_of  # noqa: PLC0415
        from lichen.features import load_features  # noqa: PLC0415

        check_names(apps, methods_of(()), load_features())
    return Apps(apps, left_out)


def app_in_traceback(error: BaseException) -> str | None:
    """Return the package of an installed app through whose code an error was raised, or None.

    The command line then reports a bug in that app, and not in Lichen.
    """
    # With the final dot, the package "notes" matches itself and "notes.app", but not "notes2".
    modules = [f"{frame.f_globals.get('__name__')}." for frame, _ in walk_tb(error.__traceback__)]
    involved = (
        app
        for app in installed_packages()
        if any(module.startswith(f"{app}.") for module in modules)
    )
    return next(involved, None)


def can_load(package: str) -> bool:
    """Return whether a package's ``APP`` can be imported. ``check_app`` may still refuse it.

    The command line asks this to tell a broken app from one in which only commands are broken.
    """
    try:
        _import_app(package)
    except Exception:  # noqa: BLE001 (code of others can fail in any way)
        return False
    return True


def _import_app(package: str) -> "App":
    from lichen.node.interface.app import App  # noqa: PLC0415 (slow, and only for a peer)

    app = import_module(f"{package}.app").APP
    if not isinstance(app, App):
        raise TypeError("APP is no lichen.node.interface.app.App")
    return app


def _describe_failure(package: str, distribution: str, reason: str) -> tuple[str, str]:
    """Return the message and the hint for an app that is left out."""
    return (
        N_(
            "The app {package} is left out, for it cannot be loaded: {reason}",
            package=package,
            reason=reason,
        ),
        N_(
            "Install a version of {distribution} that fits this Lichen, or uninstall it.",
            distribution=distribution,
        ),
    )
