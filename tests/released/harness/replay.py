"""Start Lichen on the saved data and ask it questions, with the Python that runs this module.

The recorder uses this with the release, and the tests with the current code.
"""

import gzip
import json
import os
import subprocess
import sys
import tarfile
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

import httpx

from lichen.library import CallError, blocking

HARNESS = Path(__file__).parent
SAVED = HARNESS.parent / "385b0c59"
WRITTEN_S = 1_780_308_000
"""The time at which the data was written: 1 June 2026, 10:00 UTC."""
LOOPBACK = ("--host", "127.0.0.1", "--port", "0", "--web-port", "0")
PEER = ("start", *LOOPBACK, "--no-lan", "--no-pubs")
WAIT_S_MAX = 120


def load(name: str) -> Any:
    return json.loads(gzip.decompress((SAVED / f"{name}.json.gz").read_bytes()))


def unpack(name: str, folder: Path) -> Path:
    with tarfile.open(SAVED / f"{name}.tar.gz") as archive:
        archive.extraction_filter = getattr(tarfile, "tar_filter", None)  # since 3.11.4
        archive.extractall(folder)
    return folder


def parse_lines(text: str) -> Any:
    """Return the values of JSON lines, or the text if it is something else."""
    with suppress(ValueError):
        return [json.loads(line) for line in text.splitlines()]
    return text


class Machine:
    """Runs commands in a folder, with a clock that starts some time after the data was written."""

    def __init__(self, folder: Path, later_s: float = 3600, path: Sequence[Path] = ()) -> None:
        self.folder = folder
        self.environment = {
            "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}",
            "PYTHONPATH": os.pathsep.join(map(str, [HARNESS, *path])),
            "HOME": str(folder),
            "TZ": "UTC",
            "LC_ALL": "C.UTF-8",
            "LICHEN_LANGUAGE": "en",
            "GIT_CONFIG_NOSYSTEM": "1",
            "RELEASED_SHIFT_S": str(WRITTEN_S + later_s - time.time()),
        }

    def python(self, *arguments: object, text: str = "", **variables: str) -> str:
        done = subprocess.run(
            [sys.executable, *map(str, arguments)],
            input=text,
            capture_output=True,
            encoding="utf-8",
            cwd=self.folder,
            env=self.environment | variables,
            check=False,
        )
        assert done.returncode == 0, done.stderr
        return done.stdout

    def commands(self, home: str, lines: Sequence[Sequence[str]]) -> list[dict[str, Any]]:
        """Run commands with ``--json``; return the exit code and the output or error of each."""
        marked = []
        for words in lines:
            end = words.index("<<<") if "<<<" in words else len(words)
            marked.append([*words[:end], "--json", *words[end:]])
        output = self.python(
            HARNESS / "launcher.py",
            "batch",
            text=json.dumps(marked),
            LICHEN_HOME=str(self.folder / home),
        )
        answers = []
        for result in json.loads(output):
            answer = {"exit": result["exit"], "output": parse_lines(result["out"])}
            if result["exit"]:
                last = parse_lines((result["err"] or result["out"]).strip().rpartition("\n")[2])
                answer = {"exit": result["exit"], **(last[0] if isinstance(last, list) else {})}
            answers.append(answer)
        return answers

    def outputs(self, home: str, *lines: Sequence[str]) -> list[Any]:
        """Run commands that must succeed; return the output of each."""
        answers = self.commands(home, lines)
        for words, answer in zip(lines, answers, strict=True):
            assert answer["exit"] == 0, (words, answer)
        return [answer["output"] for answer in answers]

    @contextmanager
    def server(self, home: str, *arguments: str) -> Iterator["Server"]:
        """Run a peer, a room or a pub until the block ends."""
        routes, output = (self.folder / f"{home}.{end}" for end in ("routes", "output"))
        variables = {"LICHEN_HOME": str(self.folder / home), "RELEASED_ROUTES": str(routes)}
        command = [sys.executable, HARNESS / "launcher.py", "run", *arguments, "--json"]
        with (
            output.open("w") as file,
            subprocess.Popen(
                command, stdout=file, cwd=self.folder, env=self.environment | variables
            ) as process,
        ):
            try:
                started: dict[str, Any] = {}
                for _ in attempts():
                    assert process.poll() is None, output.read_text()
                    for event in parse_lines(output.read_text().rpartition("\n")[0]):
                        started = event | started
                    if origin := started.get("origin") or started.get("listening"):
                        break
                with httpx.Client(base_url=origin, trust_env=False, timeout=WAIT_S_MAX) as http:
                    yield Server(self, home, started, http)
            finally:
                process.terminate()

    @contextmanager
    def peer(self, home: str) -> Iterator["Peer"]:
        """Run a peer, from the moment at which its views are complete."""
        with (
            self.server(home, *PEER) as server,
            blocking.connect(self.folder / home, timeout_s=WAIT_S_MAX) as client,
        ):
            peer = Peer(server, client)
            peer.wait_for_views()
            yield peer


def attempts() -> Iterator[None]:
    """Yield until the caller leaves the loop; fail if it never does."""
    end = time.monotonic() + WAIT_S_MAX
    while time.monotonic() < end:
        yield
        time.sleep(0.02)
    raise TimeoutError


class Server:
    def __init__(
        self, machine: Machine, home: str, started: dict[str, Any], http: httpx.Client
    ) -> None:
        self.machine = machine
        self.home = home
        self.started = started
        self.http = http

    def routes(self) -> list[str]:
        self.http.get("/-/health")  # the routes exist once a request was answered
        return sorted({*(self.machine.folder / f"{self.home}.routes").read_text().splitlines()})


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
            return list(self.client.source(name, *args))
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

    def answer_page(self, path: str, token: str) -> dict[str, Any]:
        response = self.http.get(path, headers={"authorization": f"Bearer {token}"})
        is_json = response.headers.get("content-type", "").startswith("application/json")
        body = response.json() if is_json else response.text
        if response.is_error and is_json and "error" in body:
            return {"status": response.status_code, **body}
        return {"status": response.status_code, "data": body}

    def answers(self, group: str, questions: Sequence[Any]) -> list[dict[str, Any]]:
        """Ask the questions of one group of ``answers.json.gz``."""
        if group.endswith("commands"):
            return self.machine.commands(self.home, questions)
        ask = {"pages": self.answer_page, "reads": self.answer_call, "writes": self.answer_write}
        return [ask[group](*question) for question in questions]

    def probe(self, ids: dict[str, Any], **form: str) -> Any:
        """Ask the app in ``probe/``, after ``sign_in``."""
        self.call("probe.remember", ids)
        response = self.http.post("/probe", data=form, files={"upload": ("a.txt", b"a")})
        return response.raise_for_status().json()


def register_app(folder: Path, package: str) -> None:
    """Write the metadata that an installer leaves for an app."""
    metadata = folder / f"{package}-1.0.dist-info"
    metadata.mkdir(parents=True)
    (metadata / "METADATA").write_text(f"Metadata-Version: 2.1\nName: {package}\nVersion: 1.0\n")
    (metadata / "entry_points.txt").write_text(f"[lichen.apps]\n{package} = {package}\n")


def ask_server(machine: Machine, kind: str, questions: dict[str, Any]) -> dict[str, Any]:
    """Start the saved room or pub; return its id, its routes and its answers."""
    with machine.server(kind, kind, "start", *LOOPBACK) as server:
        commands = machine.commands(kind, questions["commands"])
        responses = {path: server.http.get(path) for path in questions["pages"]}
        return {
            "started": server.started,
            "routes": dict.fromkeys(server.routes(), True),
            "commands": dict(zip(map(" ".join, questions["commands"]), commands, strict=True)),
            "pages": {
                path: {"status": each.status_code}
                | ({"data": each.json()} if "json" in each.headers.get("content-type", "") else {})
                for path, each in responses.items()
            },
        }
