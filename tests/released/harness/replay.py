"""Start Lichen on the saved data and ask it questions, with the Python that runs this module.

The recorder uses this with the release, and the tests with the current code.
"""

import json
import os
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from functools import cached_property
from pathlib import Path
from typing import Any

import forking
import httpx
from forking.protocol import fixed_at_start
from releases import Release, mark_as_original, since

from lichen.library import CallError, blocking

HARNESS = Path(__file__).parent
STARTUP = HARNESS.parents[1] / "support" / "startup"
"""Keeps each process from the router and from Tor, and raises its timeouts."""
WRITTEN_S = 1_780_308_000
"""The time at which the data was written: 1 June 2026, 10:00 UTC."""
LOOPBACK = ("--host", "127.0.0.1", "--port", "0", "--web-port", "0")
PEER = ("start", *LOOPBACK, "--no-lan", "--no-pubs")
WAIT_S_MAX = 120


def without_progress(items: Any) -> Any:
    """Keep only the last of a stream of reports: the number of the others depends on speed."""
    last = items[-1] if items else None
    return [last] if isinstance(last, dict) and last.get("done") is True else items


def parse_lines(text: str) -> Any:
    """Return the values of JSON lines, or the text if it is something else."""
    with suppress(ValueError):
        return [json.loads(line) for line in text.splitlines()]
    return text


class Machine(ExitStack):
    """Runs commands in a folder, with a clock that starts some time after the data was written.

    What the machine has started ends with its block.
    """

    def __init__(self, folder: Path, later_s: float = 3600) -> None:
        super().__init__()
        self.folder = folder
        scripts = os.getenv("FORKED_SCRIPTS", Path(sys.executable).parent)
        self.environment = {
            **fixed_at_start(os.environ),
            "PATH": f"{scripts}{os.pathsep}{os.environ['PATH']}",
            "PYTHONPATH": os.pathsep.join(map(str, [STARTUP, HARNESS])),
            "HOME": str(folder),
            "TZ": "UTC",
            "OPENBLAS_NUM_THREADS": "1",  # idle threads of numpy use CPU time
            "LICHEN_LANGUAGE": "en",
            "GIT_CONFIG_NOSYSTEM": "1",
        }
        self.set_clock(later_s)
        self._repo_with_proposal: str | None = None

    def set_clock(self, later_s: float) -> None:
        """Set the clock of the processes that start from now on."""
        self.environment["RELEASED_SHIFT_S"] = str(WRITTEN_S + later_s - time.time())

    def unpack(self, release: Release) -> None:
        """Put a release's data into the folder, as if it had been written there."""
        for origin in release.unpack("data", self.folder).glob("**/origin"):
            mark_as_original(origin.parent)
        self.environment["RELEASED_ANY_PORT"] = "1"
        if release in since("f7ebb7a9"):
            self._repo_with_proposal = release.ids["almanac"]
        else:
            self.environment["RELEASED_NO_REPOSITORIES"] = "1"
        if release not in since("a7f43747"):
            self.environment["RELEASED_NO_ADDITIONS"] = "1"
        if release not in since("b76538dc"):
            self.environment["RELEASED_NO_UPDATE"] = "1"

    @contextmanager
    def process(
        self, *arguments: object, stdout: Any = subprocess.PIPE, **variables: str
    ) -> Iterator[Any]:
        """Run Python until the block ends."""
        with forking.spawn(
            [sys.executable, *map(str, arguments)],
            stdin=subprocess.PIPE,
            stdout=stdout,
            encoding="utf-8",
            cwd=self.folder,
            env=self.environment | variables,
        ) as process:
            try:
                yield process
            finally:
                process.terminate()

    def python(self, *arguments: object, text: str = "", **variables: str) -> str:
        with self.process(*arguments, **variables) as process:
            output, _ = process.communicate(text)
        assert process.returncode == 0, output
        return output

    def git(self, home: str, cwd: str, *arguments: str) -> str:
        """Run git as the owner of a data folder; return its output."""
        person = ("-c", f"user.name={home}", "-c", f"user.email={home}@example.org")
        dates = dict.fromkeys(("GIT_AUTHOR_DATE", "GIT_COMMITTER_DATE"), "2026-06-01T10:00:00Z")
        env = self.environment | dates | {"LICHEN_HOME": str(self.folder / home)}
        command = ["git", *person, *arguments]
        return subprocess.check_output(command, cwd=self.folder / cwd, env=env, text=True).strip()

    @cached_property
    def _shell(self) -> Any:
        return self.enter_context(self.process(HARNESS / "launcher.py", "shell"))

    def command(self, home: str, words: Sequence[str], cwd: str = ".") -> dict[str, Any]:
        """Run a command with ``--json``; return its exit code, and its output or error."""
        end = words.index("<<<") if "<<<" in words else len(words)
        line = [f"LICHEN_HOME={self.folder / home}", *words[:end], "--json", *words[end:]]
        print(json.dumps([cwd, line]), file=self._shell.stdin, flush=True)
        result = json.loads(self._shell.stdout.readline())
        if not result["exit"]:
            return {"exit": 0, "output": without_progress(parse_lines(result["out"]))}
        last = parse_lines((result["err"] or result["out"]).strip().rpartition("\n")[2])
        return {"exit": result["exit"], **(last[0] if last and isinstance(last, list) else {})}

    def outputs(self, home: str, *lines: Sequence[str]) -> list[Any]:
        """Run commands that must succeed; return the output of each."""
        answers = [self.command(home, words) for words in lines]
        for words, answer in zip(lines, answers, strict=True):
            assert answer["exit"] == 0, (words, answer)
        return [answer["output"] for answer in answers]

    @contextmanager
    def server(self, home: str, *arguments: str) -> Iterator[Server]:
        """Run a peer, a room or a pub until the block ends."""
        output = self.folder / f"{home}.output"
        variables = {"LICHEN_HOME": str(self.folder / home)}
        command = [HARNESS / "launcher.py", "run", *arguments, "--json"]
        with output.open("w") as file, self.process(*command, stdout=file, **variables) as process:
            started: dict[str, Any] = {}
            for _ in attempts():
                assert process.poll() is None, output.read_text()
                for event in parse_lines(output.read_text().rpartition("\n")[0]):
                    started = event | started
                if origin := started.get("origin") or started.get("listening"):
                    break
            with browser_at(origin) as http:
                yield Server(self, home, started, http)

    @contextmanager
    def peer(self, home: str) -> Iterator[Peer]:
        """Run a peer, from the moment at which its views are complete."""
        with (
            self.server(home, *PEER) as server,
            blocking.connect(self.folder / home, timeout_s=WAIT_S_MAX) as client,
        ):
            peer = Peer(server, client)
            peer.wait_for_views()
            peer.call("groups.list")  # waits for the keys of groups, with which views fold again
            peer.wait_for_views()
            # Activity lists a proposal once its repository is open. Left to itself, the peer would
            # open it some seconds after the start, between two questions.
            if home == "anna" and self._repo_with_proposal:
                peer.call("git.who", {"repo": self._repo_with_proposal})
            yield peer


def browser_at(origin: str) -> httpx.Client:
    """Return a client for a server on loopback. It accepts a peer's self-made certificate."""
    return httpx.Client(base_url=origin, verify=False, trust_env=False, timeout=WAIT_S_MAX)


def attempts() -> Iterator[None]:
    """Yield until the caller leaves the loop; fail if it never does."""
    end = time.monotonic() + WAIT_S_MAX
    while time.monotonic() < end:
        yield
        time.sleep(0.02)
    raise TimeoutError


def until(look: Callable[[], Any]) -> Any:
    """Repeat a call until it returns something."""
    return next(filter(None, (look() for _ in attempts())))


class Server:
    def __init__(
        self, machine: Machine, home: str, started: dict[str, Any], http: httpx.Client
    ) -> None:
        self.machine = machine
        self.home = home
        self.started = started
        self.http = http


class Peer(Server):
    def __init__(self, server: Server, client: blocking.Client) -> None:
        super().__init__(server.machine, server.home, server.started, server.http)
        self.client = client
        self.id = client.whoami()
        self.kinds = client.manifest()

    def wait_for_views(self) -> None:
        for _ in attempts():
            views = self.client.call("status")["views"]
            if all(view["folded"] == view["total"] for view in views):
                return

    def call(self, name: str, *args: Any) -> Any:
        if self.kinds.get(name) == "source":
            items = without_progress(list(self.client.source(name, *args)))
            return [item.hex() if isinstance(item, bytes) else item for item in items]
        return self.client.call(name, *args)

    def sign_in(self) -> None:
        (link,) = self.machine.outputs(self.home, ["open", "--print"])[0]
        self.http.get(link["url"]).raise_for_status()
        self.http.headers.update({"origin": self.started["origin"]})

    def answer_call(self, name: str, *args: Any) -> dict[str, Any]:
        try:
            return {"result": self.call(name, *args)}
        except CallError as error:
            return {"error": error.name, "message": str(error)}

    def answer_write(self, name: str, *args: Any) -> dict[str, Any]:
        """Call a method; the answer also has the contents that it published, decrypted."""
        before = self.client.call("getVectorClock")[self.id]
        answer = self.answer_call(name, *args)
        return answer | {"published": self.published_after(before)}

    def published_after(self, sequence: int) -> list[Any]:
        keys = [message.key for message in self.client.feed(self.id, after=sequence)]
        if keys:
            self.wait_for_views()
        return [self.client.get(key, private=True).content for key in keys]


def ask_server(machine: Machine, kind: str, questions: dict[str, Any]) -> dict[str, Any]:
    """Start the saved room or pub; return its id and its answers."""
    with machine.server(kind, kind, "start", *LOOPBACK) as server:
        commands = [machine.command(kind, words) for words in questions["commands"]]
        responses = {path: server.http.get(path) for path in questions["pages"]}
        return {
            "started": server.started,
            "commands": dict(zip(map(" ".join, questions["commands"]), commands, strict=True)),
            "pages": {
                path: {"status": response.status_code}
                | (
                    {"data": response.json()}
                    if "json" in response.headers.get("content-type", "")
                    else {}
                )
                for path, response in responses.items()
            },
        }
