"""``git-remote-ssb``: the program that git starts for an ``ssb://`` URL (gitremote-helpers(7)).

Git talks to it through standard input and output, so everything for the user goes to standard
error. The helper asks the peer for a bare repository with the method ``git.open``, and connects git
to git's own programs there. If no peer runs, it opens the data folder itself. It starts for every
fetch, so only then does it import the store and the apps, and it sends plain JSON instead of the
requests in ``api.py``.

A push runs ``git receive-pack`` on a *scratch* repository: a temporary one that borrows the objects
of the peer's. This process acts as its ``proc-receive`` hook (githooks(5)), to which git hands the
changes of refs instead of making them, and passes them to the method ``git.push``. A shell script
forwards the hook's input and output through two pipes, so Python starts only once. A ref that
bypassed the hook would change only in the scratch repository, so the ``update`` hook refuses such
refs.

A *proposal* is a push that does not move a ref by itself, such as one by somebody who is no
maintainer. A *phrase* is a text that is translated when it is printed.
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


_RECEIVE_SETTINGS = (
    "receive.advertisePushOptions=true",  # allows ``git push -o``
    "receive.procReceiveRefs=refs",  # every ref goes to the hook
    "receive.unpackLimit=1",  # the objects stay in one pack, instead of a file each
    # The scratch repository is removed afterwards, so it need not be tidy or durable.
    "receive.autogc=false",
    "core.fsync=none",
)


def main() -> None:
    """Serve one git command."""
    # Only this user may read what git writes into the data folder: a private repository is not
    # encrypted there.
    os.umask(0o077)
    try:
        # Git passes the name of the remote, and the URL.
        if len(sys.argv) != 3:
            _print(N_("Git runs this program for ssb:// URLs. See lichen git --help."))
            sys.exit(2)
        find_git()  # raises if git is not installed, and on Windows
        _serve(sys.argv[2])
    except ApiError as error:
        _print(error.message, error.hint)
        if error.slug == "not-found":
            _print(_data_folder_note())
        sys.exit(error.exit_code)
    except KeyboardInterrupt:
        sys.exit(130)  # the shell's code for Ctrl-C
    except BrokenPipeError:  # git has exited
        sys.exit(1)
    gc.freeze()  # git waits for this process, so skip collecting the modules


def _serve(url: str) -> None:
    """Answer git's commands until it asks to connect, and then serve the fetch or push."""
    is_quiet = False
    # Unbuffered: what follows ``connect`` is for git's own program.
    with os.fdopen(0, "rb", buffering=0, closefd=False) as commands:
        while command := commands.readline().decode("utf-8", "replace").split():
            match command:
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
    """Return the data folder that the environment or git's configuration names; "" if none."""
    return os.environ.get("LICHEN_HOME") or checks.ask_git("config", "lichen.home")


def _data_folder_note() -> str:
    """Name the data folder, since git shows nowhere which one is used."""
    path = find_home(_chosen_home()).directory
    if os.environ.get("LICHEN_HOME"):
        return N_("Lichen looked in {path}, because LICHEN_HOME is set.", path=path)
    return N_("Lichen looked in {path}.", path=path)


@asynccontextmanager
async def _connect() -> "AsyncIterator[Client]":
    """Yield a client of the running peer, or else of the data folder, opened in this process."""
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
    """Call ``git.open``, print its progress and warnings, and return its steps merged into one.

    ``members`` are added to the request. The result has the fields of ``api.Opening``.
    """
    # The seconds to wait for each missing pack. Without a number, the peer waits until one stalls.
    wait = os.environ.get("LICHEN_GIT_WAIT", "")
    opened: dict[str, Any] = {}
    step: Any
    request = {"repo": url, "wait": int(wait) if wait.isdecimal() else None, **members}
    async for step in client.source("git.open", request):
        _print(*(() if is_quiet else step.get("progress", ())))
        # ``unmerged`` are the warnings that a push can end, such as those about conflicts. This
        # push may be the merge that they ask for, so they are held back until it is done.
        unmerged = step.get("unmerged", ())
        _print(*(warning for warning in step.get("warnings", ()) if warning not in unmerged))
        opened |= step
    # A running peer may see other files at that path than this process, as in a container.
    if client.is_live:
        await require_same_data_folder(client, opened["path"])
    return opened


def _fetch(url: str, is_quiet: bool, program: str) -> None:
    """Run ``upload-pack`` or ``upload-archive`` on the peer's repository. It does not return."""

    async def open_repo() -> dict[str, Any]:
        async with _connect() as client:
            # Also offer the branches that are only the user's proposals. Otherwise ``git pull``
            # would fail on them, and ``git fetch --prune`` would remove them.
            return await _open(client, url, is_quiet, tracked=[ALL_BRANCHES])

    opened = asyncio.run(open_repo())
    path = Path(opened["path"])
    _print(*checks.cancelled_warnings(opened.get("cancelled", ())))
    if checks.is_cloning():
        _print(*checks.clone_warnings(path, _git_environment()))
    os.write(1, b"\n")  # tells git that it is connected
    command = ["git", program, str(path)]
    # Git's program replaces this process, unless a scratch repository must be removed afterwards.
    # The peer makes one to offer the user's proposals.
    if not opened.get("scratch"):
        os.execvpe("git", command, _git_environment())  # noqa: S606, S607 (the user's git)
    try:
        sys.exit(subprocess.call(command, env=_git_environment()))  # noqa: S603 (our path)
    finally:
        shutil.rmtree(path, ignore_errors=True)


async def _push(url: str, is_quiet: bool) -> None:
    """Receive a push in a scratch repository, have the peer publish it, and report to git."""
    async with _connect() as client:
        opened = await _open(client, url, is_quiet, push=True)
        path = Path(opened["path"])
        unmerged = opened.get("unmerged", [])
        try:
            os.write(1, b"\n")  # tells git that it is connected
            with receive_pack(path, _git_environment()) as hook:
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

    That has ``ok NAME`` or ``ng NAME REASON`` for each ref. If the peer raises an error, all refs
    fail. ``unmerged`` are the warnings from before the push, which still hold then.
    """
    names = [name for _old, _new, name in request["commands"]]
    # ``git push --mirror`` also sends refs that the clone only copied from Lichen.
    left_out = checks.copied_refs(request["commands"], request["repo"])
    if left_out:
        _print(N_("Copies of proposals and of this remote's branches are left out."))
        request["commands"] = [
            [old, new, name] for old, new, name in request["commands"] if name not in left_out
        ]
    if request["commands"] and not is_quiet:
        _print(N_("Packing and publishing…"))
    try:
        pushed: Any = await client.call("git.push", request)
    except ApiError as error:
        _print(*unmerged, error.message, error.hint)
        return [f"ng {name} {error.slug}" for name in names]
    if not is_quiet:
        _print(*pushed["notes"])
    _print(*pushed.get("unmerged", ()))
    report = []
    for name in names:
        report.append(f"ok {name}")
        if name in left_out:
            # Git knows no "skipped", and a refusal fails the push. So report the ref as unchanged.
            report.append(f"option old-oid {left_out[name]}")
        if name in pushed["reported"]:
            # A push to ``refs/for/…`` has set the branch of a pull request instead.
            report.append(f"option refname {pushed['reported'][name]}")
    return report


def _git_environment() -> dict[str, str]:
    """Return the environment for git in the peer's repositories.

    It lacks the variables that select the user's repository and configuration. ``GIT_EXEC_PATH``
    stays, because it tells git where its own programs are.
    """
    variables = {
        name: value
        for name, value in os.environ.items()
        if not name.startswith("GIT_") or name == "GIT_EXEC_PATH"
    }
    # Git finds the user's configuration through these two. ``GIT_CONFIG_GLOBAL`` would need 2.32.
    no_home = dict.fromkeys(("HOME", "XDG_CONFIG_HOME"), os.devnull)
    return variables | no_home | {"GIT_CONFIG_NOSYSTEM": "1"}


def _print(*phrases: object) -> None:
    """Print each phrase, or its JSON form, in the user's language. Empty ones are skipped."""
    for phrase in filter(None, phrases):
        translator = words_for(language_of_environment(os.environ))
        text = translator.translate(
            phrase if isinstance(phrase, str) else parse_phrase(phrase) or ""
        )
        # A phrase can quote other people's text, which must not control the terminal.
        harmless = "".join(character if character.isprintable() else " " for character in text)
        sys.stderr.write(f"lichen: {harmless}\n")


class Hook:
    """The ``proc-receive`` hook's side of one push, in git's pkt-line format.

    A line begins with four hex digits, its length including them. The *flush packet* ``0000`` ends
    a list of lines.
    """

    def __init__(self, incoming: BinaryIO, outgoing: BinaryIO) -> None:
        self._incoming = incoming
        self._outgoing = outgoing

    def receive(self) -> tuple[list[list[str]], list[str]]:
        """Return the old value, new value and name of each ref, and the push options.

        Both lists are empty if git hands over no ref.
        """
        greeting = self._read()
        if not greeting:  # git has exited without running the hook, as when nothing is to be pushed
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
        """Return the lines up to the next flush packet, or to the end of the input."""
        lines = []
        while size := int(self._incoming.read(4) or b"0", 16):
            data = self._incoming.read(size - 4)
            lines.append(data.decode("utf-8", "surrogateescape").rstrip("\n"))
        return lines


@contextmanager
def receive_pack(path: Path, environment: Mapping[str, str]) -> Iterator[Hook]:
    """Run ``receive-pack`` on standard input and output, and wait for it after the block."""
    settings = (*_RECEIVE_SETTINGS, f"core.hooksPath={hook_folder(path)}")
    (helper_reads, hook_writes) = os.pipe()
    (hook_reads, helper_writes) = os.pipe()
    # The script ``hooks/proc-receive`` inherits its two ends, and finds them by these numbers.
    environment = {
        **environment,
        "LICHEN_FROM_HELPER": str(hook_reads),
        "LICHEN_TO_HELPER": str(hook_writes),
    }
    options = (argument for setting in settings for argument in ("-c", setting))
    command = ["git", *options, "receive-pack", str(path)]
    with (
        subprocess.Popen(command, env=environment, pass_fds=(hook_writes, hook_reads)),  # noqa: S603 (our path)
        os.fdopen(helper_reads, "rb") as reader,
        os.fdopen(helper_writes, "wb") as writer,
    ):
        # While this process holds the hook's ends too, ``reader`` would not end when git exits.
        os.close(hook_writes)
        os.close(hook_reads)
        yield Hook(reader, writer)
