"""What some tests need besides Python. As a program, it installs what it can and names the rest.

    python tests/support/needs.py quick | systems | NEED...

A missing need of a suite is an error only in CI: elsewhere the other tests run. System packages are
installed only in CI or with ``LICHEN_INSTALL_PACKAGES=1``; all else goes into ``build``.
"""

import os
import shutil
import subprocess
import sys
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import debian

sys.path += [str(Path(__file__).resolve().parents[1] / folder) for folder in ("browser", "js")]

import chromium

import install

IS_CI = os.environ.get("CI", "").lower() in {"1", "true"}
PROBE_S_MAX = 60
GET_NODE = f"Put Node.js {install.NODE_MAJOR_MIN} or newer on your PATH."
WEBKIT = {"WebKitWebDriver": "webkit2gtk-driver", "Xvfb": "xvfb", "xauth": "xauth"}
"""Programs and their packages. They have fixed paths inside, so unpacking them is not enough."""


@dataclass(frozen=True)
class Need:
    what: str
    remedy: str
    is_met: Callable[[], object]
    install: Callable[[], object] = lambda: None


def _succeeds(program: object, *arguments: str) -> bool:
    if program is None:
        return False
    try:
        subprocess.run([program, *arguments], capture_output=True, check=True, timeout=PROBE_S_MAX)
    except OSError, subprocess.SubprocessError:
        return False
    return True


def _has_node() -> bool:
    major = "parseInt(process.versions.node)"
    return _succeeds(install.NODE, "--eval", f"process.exit(+({major} < {install.NODE_MAJOR_MIN}))")


def _npm(what: str, kinds: Sequence[str]) -> Need:
    return Need(
        what,
        f"{GET_NODE} Run `make js` when the npm registry is reachable.",
        lambda: all(map(install.is_installed, kinds)) and _has_node(),
        lambda: _has_node() and install.install_all(kinds),
    )


def _browser(what: str, find: Callable[[], str | None], package: str) -> Need:
    return Need(
        what,
        f"Install it, or name one in {chromium.VARIABLE}. {debian.how_to_install(package)}",
        lambda: _succeeds(find(), "--version"),
        partial(chromium.install, package),
    )


def _programs(*names: str) -> Need:
    packages = " ".join(dict.fromkeys(map(debian.package_of, names)))
    return Need(
        ", ".join(names),
        f"On Debian, run `apt update` as root and try again. Elsewhere, install {packages}.",
        lambda: all(map(debian.find, names)),
        lambda: [*map(debian.program, names)],
    )


NEEDS = {
    "js": _npm("Node and the JavaScript peers", install.PEERS),
    "js-programs": _npm("Node and other programs from npm", install.PROGRAMS),
    "js-lint": _npm("ESLint and Prettier", install.TOOLS),
    "node": Need("Node", GET_NODE, _has_node),
    "chromium": _browser("Chromium", chromium.find_browser, chromium.SHELL),
    "whole-chromium": _browser(
        "a Chromium that is not the headless shell", chromium.find_windowed_browser, "chromium"
    ),
    "root": Need(
        "root, for namespaces and a second user",
        "Run them as root on Linux with iproute2. A container must be privileged.",
        lambda: _succeeds("unshare", "--net", "--mount", "ip", "link", "set", "lo", "up"),
    ),
    "router": _programs("nft", "conntrack", "miniupnpd"),
    "direwolf": _programs("direwolf"),
    "nginx": _programs("nginx"),
    "pebble": _programs("pebble", "pebble-challtestsrv", "certutil"),
    "tor": _programs("tor"),
    "webkit": Need(
        "WebKitGTK's driver and Xvfb",
        f"Install them. {debian.how_to_install(*WEBKIT.values())}",
        lambda: all(map(shutil.which, WEBKIT)),
        partial(debian.install, *WEBKIT.values()),
    ),
}
OF_SUITE = {"quick": ("js", "js-lint", "chromium"), "systems": tuple(NEEDS)}


def provide(need: Need) -> bool:
    """Return whether a need is met, if necessary after installing it."""
    if need.is_met():
        return True
    try:
        need.install()
    except (OSError, subprocess.SubprocessError) as error:
        print(f"Could not install {need.what}: {error}", file=sys.stderr)
    return bool(need.is_met())


def main(names: Sequence[str]) -> int:
    """Provide the needs of a suite, or the named ones; return the exit code."""
    needs = (NEEDS[name] for name in OF_SUITE.get(names[0], names))
    missing = [need for need in needs if not provide(need)]
    for need in missing:
        print(f"Some tests need {need.what}. {need.remedy}", file=sys.stderr)
    if missing and (IS_CI or names[0] not in OF_SUITE):
        return 1
    if missing:
        print("Those tests are left out, and named at the end. The others run.", file=sys.stderr)
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
