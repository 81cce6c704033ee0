"""``git-remote-ssb``: the program that git starts for an ``ssb://`` URL (gitremote-helpers(7)).

It asks the peer for a bare repository and connects git to git's own programs there. It starts for
every fetch, so it imports the store and the apps only if no peer runs.

A push runs ``git receive-pack`` on a scratch repository, with this process as its ``proc-receive``
hook (githooks(5)). A shell script forwards the hook's input and output through two pipes, so Python
starts only once. A ref that bypassed the hook would change only in the scratch repository, so the
``update`` hook refuses such refs.
"""

import asyncio
import gc
import os
import shutil
import subprocess
import sys
from collections.abc import AsyncIterator, Iterable, Iterator, Mapping
from contextlib import asynccontextmanager, contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Any, BinaryIO

from lichen.api.socket_client import running_peer
from lichen.appkit.peer_paths import require_same_data_folder
from lichen.apps.git.content import ALL_BRANCHES
from lichen.apps.git.process import find_git
from lichen.apps.git.remote import checks
from lichen.apps.git.remote.hook_folder import hook_folder
from lichen.node.runtime.home import Settings, find_home
from lichen.sdk import ApiError, log
from lichen.words import N_, language_of_environment, parse_phrase, words_for

if TYPE_CHECKING:
    from lichen.sdk.cli import Client


_SETTINGS = (
    "receive.advertisePushOptions=true",
    "receive.procReceiveRefs=refs",
    "receive.unpackLimit=1",
    "receive.autogc=false",
    "core.fsync=none",
)


def main() -> None:
    """Serve one git command."""
    os.umask(0o077)
    try:
        if len(sys.argv) != 3:
            _print(N_("Git runs this program for ssb:// URLs. See lichen git --help."))
            sys.exit(2)
        find_git()
        _serve(sys.argv[2])
    except ApiError as error:
        _print(error.message, error.hint)
        if error.slug == "not-found":
            _print(_where())
        sys.exit(error.exit_code)
    except KeyboardInterrupt:
        sys.exit(130)
    except BrokenPipeError:  # git has exited
        sys.exit(1)
    gc.freeze()  # git waits for this process, so skip collecting the modules


def _serve(url: str) -> None:
    is_quiet = False
    # Unbuffered: what follows ``connect`` is for git's own program.
    with os.fdopen(0, "rb", buffering=0, closefd=False) as commands:
        while words := commands.readline().decode("utf-8", "replace").split():
            match words:
                case ["capabilities"]:
                    os.write(1, b"connect\noption\n\n")
                case ["option", "verbosity", level]:
                    is_quiet = level == "0"
                    os.write(1, b"ok\n")
                case ["connect", "git-receive-pack"]:
                    checks.check_version()
                    _print(*checks.lfs_warnings())
                    asyncio.run(_push(url, is_quiet))
                    return
                case ["connect", "git-upload-pack" | "git-upload-archive" as service]:
                    _fetch(url, is_quiet, service.removeprefix("git-"))
                    return
                case _:
                    os.write(1, b"unsupported\n")


def _chosen_home() -> str | None:
    return os.environ.get("LICHEN_HOME") or checks.ask_git("config", "lichen.home")


def _where() -> str:
    """Name the data folder, since git shows nowhere which one is used."""
    path = find_home(_chosen_home()).directory
    if os.environ.get("LICHEN_HOME"):
        return N_("Lichen looked in {path}, because LICHEN_HOME is set.", path=path)
    return N_("Lichen looked in {path}.", path=path)


@asynccontextmanager
async def _connect() -> "AsyncIterator[Client]":
    home = find_home(_chosen_home())
    log.to_stderr("warning")
    async with running_peer(home) as running:
        if running is not None:
            yield running
            return
    if not home.secret.exists():
        raise ApiError(
            "no-identity",
            N_("There is no Lichen data in {path}.", path=home.directory),
            N_("Run lichen start first, or set LICHEN_HOME."),
        )
    from lichen.api.client import open_client  # noqa: PLC0415
    from lichen.apps import all_apps  # noqa: PLC0415 (slow, and only if no peer runs)

    async with open_client(home, Settings(), all_apps()) as client:
        yield client


async def _open(client: "Client", url: str, is_quiet: bool, **members: Any) -> dict[str, Any]:
    """Print progress and warnings, and return the members of all steps of ``git.open``."""
    wait = os.environ.get("LICHEN_GIT_WAIT", "")
    opened: dict[str, Any] = {}
    state: Any
    request = {"repo": url, "wait": int(wait) if wait.isdecimal() else None, **members}
    async for state in client.source("git.open", request):
        _print(*(() if is_quiet else state.get("progress", ())))
        # The push may be the merge that these ask for, so they are printed after it.
        _print(
            *(each for each in state.get("warnings", ()) if each not in state.get("unmerged", ()))
        )
        opened |= state
    if client.is_live:
        await require_same_data_folder(client, opened["path"])
    return opened


def _fetch(url: str, is_quiet: bool, program: str) -> None:
    async def open_repo() -> dict[str, Any]:
        async with _connect() as client:
            return await _open(client, url, is_quiet, tracked=[ALL_BRANCHES])

    opened = asyncio.run(open_repo())
    path = Path(opened["path"])
    _print(*checks.cancelled_warnings(opened.get("cancelled", ())))
    if checks.is_cloning():
        _print(*checks.clone_warnings(path, _environment()))
    os.write(1, b"\n")
    command = ["git", program, str(path)]
    if not opened.get("scratch"):
        os.execvpe("git", command, _environment())  # noqa: S606, S607 (the user's git)
    try:
        sys.exit(subprocess.call(command, env=_environment()))  # noqa: S603 (our path)
    finally:
        shutil.rmtree(path, ignore_errors=True)


async def _push(url: str, is_quiet: bool) -> None:
    async with _connect() as client:
        opened = await _open(client, url, is_quiet, push=True)
        path = Path(opened["path"])
        unmerged = opened.get("unmerged", [])
        try:
            os.write(1, b"\n")
            with receive_pack(path, _environment()) as hook:
                commands, options = hook.receive()
                if commands:
                    request = {
                        "repo": url,
                        "path": str(path),
                        "commands": commands,
                        "options": options,
                        "branch": checks.current_branch(commands),
                    }
                    hook.write(await _publish(client, request, is_quiet, unmerged))
                else:
                    _print(*unmerged)
        finally:
            shutil.rmtree(path, ignore_errors=True)


async def _publish(
    client: "Client", request: dict[str, Any], is_quiet: bool, unmerged: list[object]
) -> list[str]:
    """Have the peer publish a push, and return the report for git.

    ``unmerged`` are the warnings from before the push, which still hold if it fails.
    """
    names = [name for _old, _new, name in request["commands"]]
    left_out = checks.copied_refs(request["commands"], request["repo"])
    if left_out:
        _print(N_("Copies of proposals and of this remote's branches are left out."))
        request["commands"] = [move for move in request["commands"] if move[2] not in left_out]
    if request["commands"] and not is_quiet:
        _print(N_("Packing and publishing…"))
    try:
        done: Any = await client.call("git.push", request)
    except ApiError as error:
        _print(*unmerged, error.message, error.hint)
        return [f"ng {name} {error.slug}" for name in names]
    if not is_quiet:
        _print(*done["notes"])
    _print(*done.get("unmerged", ()))
    report = []
    for name in names:
        report.append(f"ok {name}")
        if name in left_out:
            # Git knows no "skipped", and a refusal fails the push. So report the ref as unchanged.
            report.append(f"option old-oid {left_out[name]}")
        if name in done["reported"]:
            report.append(f"option refname {done['reported'][name]}")
    return report


def _environment() -> dict[str, str]:
    """Return the environment without the variables that select the user's repository and config."""
    kept = {
        name: value
        for name, value in os.environ.items()
        if not name.startswith("GIT_") or name == "GIT_EXEC_PATH"
    }
    return kept | {"GIT_CONFIG_GLOBAL": os.devnull, "GIT_CONFIG_NOSYSTEM": "1"}


def _print(*phrases: object) -> None:
    for phrase in filter(None, phrases):
        words = words_for(language_of_environment(os.environ))
        text = words.translate(phrase if isinstance(phrase, str) else parse_phrase(phrase) or "")
        harmless = "".join(sign if sign.isprintable() else " " for sign in text)
        sys.stderr.write(f"lichen: {harmless}\n")


class Hook:
    """The hook's side of one push."""

    def __init__(self, incoming: BinaryIO, outgoing: BinaryIO) -> None:
        self._incoming = incoming
        self._outgoing = outgoing

    def receive(self) -> tuple[list[list[str]], list[str]]:
        """Return the old value, new value and name of each ref, and the push options."""
        greeting = self._read()
        if not greeting:  # nothing to push
            return [], []
        has_options = "push-options" in greeting[0]
        self.write(["version=1\0push-options" if has_options else "version=1"])
        commands = [line.split(" ", 2) for line in self._read()]
        return commands, self._read() if has_options else []

    def write(self, lines: Iterable[str]) -> None:
        """Send lines, followed by a flush packet."""
        for line in lines:
            data = line.encode("utf-8", "surrogateescape")
            self._outgoing.write(b"%04x%b" % (len(data) + 4, data))
        self._outgoing.write(b"0000")
        self._outgoing.flush()

    def _read(self) -> list[str]:
        lines = []
        while size := int(self._incoming.read(4) or b"0", 16):
            data = self._incoming.read(size - 4)
            lines.append(data.decode("utf-8", "surrogateescape").rstrip("\n"))
        return lines


@contextmanager
def receive_pack(path: Path, environment: Mapping[str, str]) -> Iterator[Hook]:
    """Run ``receive-pack`` on standard input and output, and wait for it after the block."""
    settings = (*_SETTINGS, f"core.hooksPath={hook_folder(path)}")
    (incoming, to_us) = os.pipe()
    (from_us, outgoing) = os.pipe()
    environment = {
        **environment,
        "LICHEN_FROM_HELPER": str(from_us),
        "LICHEN_TO_HELPER": str(to_us),
    }
    options = (word for setting in settings for word in ("-c", setting))
    command = ["git", *options, "receive-pack", str(path)]
    with (
        subprocess.Popen(command, env=environment, pass_fds=(to_us, from_us)),  # noqa: S603 (our path)
        os.fdopen(incoming, "rb") as reader,
        os.fdopen(outgoing, "wb") as writer,
    ):
        os.close(to_us)
        os.close(from_us)
        yield Hook(reader, writer)
