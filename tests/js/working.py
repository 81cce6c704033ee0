"""Git working copies for tests and benchmarks, isolated from the user's settings."""

import os
import random
import signal
import subprocess
import sys
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

GIT_S_MAX = 280
PERSON = {"NAME": "Test", "EMAIL": "test@example.org", "DATE": "1700000000 +0000"}


class Work:
    """A folder in which git runs. ``environment`` chooses the remote helper and its peer."""

    def __init__(self, path: Path, environment: Mapping[str, str]) -> None:
        path.mkdir(parents=True, exist_ok=True)
        self.path = path
        self.environment = {
            **{name: value for name, value in os.environ.items() if not name.startswith("GIT_")},
            **{
                f"GIT_{who}_{key}": PERSON[key] for who in ("AUTHOR", "COMMITTER") for key in PERSON
            },
            "GIT_CONFIG_GLOBAL": os.devnull,
            "GIT_CONFIG_NOSYSTEM": "1",
            "LANGUAGE": "en",
            **environment,
        }

    def run(self, *command: str, data: bytes = b"") -> subprocess.CompletedProcess[bytes]:
        """Run a program here, ignore its exit code, and stop all processes that it started."""
        with subprocess.Popen(
            command,
            cwd=self.path,
            env=self.environment,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            start_new_session=True,
        ) as process:
            try:
                output, errors = process.communicate(data, GIT_S_MAX)
            finally:
                with suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)
        return subprocess.CompletedProcess(command, process.returncode, output, errors)

    def git(self, *arguments: str, data: bytes = b"") -> str:
        """Return what git prints; it must succeed."""
        done = self.run("git", *arguments, data=data)
        assert done.returncode == 0, done.stderr.decode(errors="replace")
        return done.stdout.decode().strip()

    def init(self, branch: str = "main") -> Work:
        """Make an empty repository here."""
        self.git("init", "--template=", "-qb", branch)
        return self

    def commit(self, title: str, files: Mapping[str, str | bytes] | None = None) -> str:
        """Write files, commit everything, and return the commit's id."""
        for name, data in (files or {}).items():
            (self.path / name).parent.mkdir(parents=True, exist_ok=True)
            (self.path / name).write_bytes(data.encode() if isinstance(data, str) else data)
        self.git("add", "-A")
        self.git("commit", "--allow-empty", "-qm", title)
        return self.git("rev-parse", "HEAD")

    def refs(self) -> dict[str, str]:
        """Return branches and tags."""
        output = self.git(
            "for-each-ref", "--format=%(refname) %(objectname)", "refs/heads", "refs/tags"
        )
        return dict(line.split() for line in output.splitlines())

    def grow(self, commits: int, tags: int) -> None:
        """Write a history to master: merges, tags, binary files, renames, paths beyond ASCII.

        A commit has about five objects.
        """
        rng = random.Random(commits)
        who = b"Test <test@example.org> %d +0000\n"
        stream = []

        def sized(data: bytes) -> bytes:
            return b"data %d\n%b\n" % (len(data), data)

        for number in range(1, commits + 1):
            stream += [b"commit refs/heads/master\nmark :%d\ncommitter " % number]
            stream += [who % (1_600_000_000 + number), sized(b"Change %d" % number)]
            if number % 10 == 0:
                stream += [b"from :%d\nmerge :%d\n" % (number - 2, number - 1)]
                stream += [b"M 644 inline new.bin\n", sized(rng.randbytes(2000))]
            elif number % 10 == 1 and number > 1:
                stream += [f"R new.bin größe/画像-{number}.bin\n".encode()]
            text = b"".join(b"line %d\n" % (line * (number % 97)) for line in range(60))
            stream += [b"M 644 inline src/%d/%d.txt\n" % (number % 7, number % 97)]
            stream += [sized(text + b"%d\n" % number)]
        for number in range(tags):
            stream += [b"tag v%d\nfrom :%d\ntagger " % (number, commits - number % commits)]
            stream += [who % 1_700_000_000, sized(b"Version %d\n" % number)]
        self.git("fast-import", "--quiet", data=b"".join(stream))
        self.git("reset", "-q", "--hard")


def lichen_environment(home: Path, python: str = sys.executable) -> dict[str, str]:
    """Return the variables with which git and ``lichen`` use the peer in a data folder."""
    folders = (os.environ.get("FORKED_SCRIPTS"), str(Path(python).parent), os.environ["PATH"])
    path = os.pathsep.join(filter(None, folders))
    return {"PATH": path, "LICHEN_HOME": str(home), "LICHEN_GIT_WAIT": "120"}
