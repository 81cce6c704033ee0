"""The life of a hosted identity, with real hosts that are killed, in an order from a seed.

Bea tries to publish at every host that has her key. She confirms only at her present host, and
only if it shows her newest message. After every step, in the logs on disk:

- No two of her messages have the same sequence, and only her present host has signed any.
- A host that has let her move out has all her messages, unless she was unconfirmed there.
- No host has two folders for her.
"""

import itertools
import random
import shutil
import subprocess
import sys
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import host_steps
import msgspec
import pytest
from host_steps import KILLED, Step
from sizes import sized, sliced

from lichen.features.hosting import records
from lichen.node.runtime.home import Home, load_identity
from lichen.store.maintenance.files import RESTORING_FILE, open_for_inspection

pytestmark = [pytest.mark.slow, pytest.mark.skipif(sys.platform != "linux", reason="it forks")]

WEIGHTS = {"publish": 2, "stray": 3, "sync": 1, "back_up": 2, "move": 3, "confirm": 3}
WEIGHTS |= {"restore": 1, "copy": 1, "lose": 1}
POINTS = {"join": 150, "move_out": 80, "move_here": 60, "restore": 60}
"""About how many points a step has, if more than 40."""


def key_in(folder: Path) -> Any:
    return load_identity(Home(folder))


class Life:
    """Each public method is a step."""

    def __init__(self, root: Path, runner: Any, seed: int = 0, kills: float = 0) -> None:
        self._paths = (root / str(number) for number in itertools.count())
        self._runner, self._rng, self._kills = runner, random.Random(seed), kills
        self._key: Any = None
        self._signed: dict[int, bytes] = {}
        self._spread: list[bytes] = []
        self._sticks: dict[Path, Path] = {}
        self.without = ""
        self.faults: set[str] = set()
        self.home = self._new_host()
        self._finish("join", self.home)
        (folder,) = records.member_folders(self.home)
        self._key = key_in(folder)
        self._check(self.home)

    @property
    def sequence(self) -> int:
        return max(self._signed, default=0)

    def _new_host(self) -> Path:
        host = next(self._paths)
        self._sticks[host] = next(self._paths)
        self._sticks[host].mkdir()
        self._run("set_up", host, may_kill=False)
        return host

    def _run(self, name: str, host: Path, key: Any = None, *, may_kill: bool = True) -> bool:
        """Run a step, and return whether it has ended."""
        step = Step(name, str(host), str(self._sticks[host]), without=self.without)
        if key := key or self._key:
            step.seed = key.seed
            step.messages = self._spread
            step.newest = self.sequence
        if may_kill and self._rng.random() < self._kills:
            step.kill_at = self._rng.randint(1, POINTS.get(name, 40))
        print(msgspec.json.encode(step).decode(), file=self._runner.stdin, flush=True)
        code = int(self._runner.stdout.readline())
        print(name, host.name, step.kill_at, code, self.sequence)  # shown if the test fails
        assert code in (0, KILLED)
        if self._key and name != "restore":
            self._check(host)
        return code == 0

    def _finish(self, name: str, host: Path) -> None:
        while not self._run(name, host):
            pass

    def _feed_in(self, folder: Path) -> list[bytes]:
        if not (folder / "log.db").exists():
            return []
        with closing(open_for_inspection(folder / "log.db")) as db:
            if not db.pragma("user_version"):
                return []
            query = "SELECT data FROM messages JOIN feeds USING (feed_no) WHERE feed = ?"
            return [data for (data,) in db.execute(f"{query} ORDER BY sequence", (self._key.id,))]

    def _check(self, host: Path) -> None:
        held = self._feed_in(host)
        folders = records.member_folders(host)
        self._spread = max(self._spread, held, key=len)
        assert len(folders) <= 1
        for folder in folders:
            own = self._feed_in(folder)
            record = records.read_record(folder)
            for sequence, data in [*enumerate(own, 1), *enumerate(held, 1)]:
                if sequence not in self._signed and host != self.home:
                    self.faults.add("signed elsewhere")
                if self._signed.setdefault(sequence, data) != data:
                    self.faults.add("used sequence")
            if record.state == "left" and not record.is_unconfirmed and len(held) < len(own):
                self.faults.add("left too early")

    def _other(self) -> Path:
        others = [home for home in self._sticks if home != self.home]
        return self._rng.choice(others) if others else self._new_host()

    def publish(self) -> None:
        self._run("publish", self.home)

    def stray(self) -> None:
        self._run("publish", self._other())

    def sync(self) -> None:
        self._run("sync", self._other())

    def back_up(self) -> None:
        self._run("back_up", self.home)

    def confirm(self) -> None:
        self._run("confirm", self.home)

    def move(self) -> None:
        self._finish("move_out", self.home)
        self.home = self._other()
        self._finish("move_here", self.home)

    def restore(self) -> Path:
        new = next(self._paths)
        self._sticks[new] = self._sticks[self.home]
        while (new / RESTORING_FILE).exists() or not Home(new).has_secret:
            self._run("restore", new, key_in(self.home))
        return new

    def copy(self) -> Path:
        new = shutil.copytree(self.home, next(self._paths), ignore=shutil.ignore_patterns("run"))
        self._sticks[new] = self._sticks[self.home]
        return new

    def damage(self) -> None:
        """Destroy her log, and have the running host restore it."""
        (folder,) = records.member_folders(self.home)
        (folder / "log.db-wal").unlink(missing_ok=True)
        (folder / "log.db").write_bytes(b"damaged" * 1000)
        self._run("repair", self.home, may_kill=False)

    def lose(self) -> None:
        """Replace her host by a restore or a copy."""
        lost, self.home = self.home, self._rng.choice((self.restore, self.copy))()
        del self._sticks[lost]


@pytest.fixture(scope="module")
def runner() -> Iterator[Any]:
    command = [sys.executable, host_steps.__file__]
    pipe = subprocess.PIPE
    with subprocess.Popen(command, stdin=pipe, stdout=pipe, text=True) as process:
        yield process


@pytest.mark.parametrize("seed", range(sized(1, 20)))
def test_a_random_life(tmp_path: Path, runner: Any, seed: int) -> None:
    life = Life(tmp_path, runner, seed, kills=0.5)
    rng = random.Random(seed)
    names = [*WEIGHTS, *rng.choices([*WEIGHTS], [*WEIGHTS.values()], k=sized(0, 12))]
    for name in ["back_up", *rng.sample(names, len(names))]:
        getattr(life, name)()
        assert not life.faults


def test_she_continues_after_her_log_was_restored(tmp_path: Path, runner: Any) -> None:
    life = Life(tmp_path, runner)
    life.back_up()
    before = life.sequence
    life.damage()
    assert life.sequence == before
    life.confirm()
    assert life.sequence > before
    assert not life.faults


@pytest.mark.parametrize(
    ("rule", "steps"),
    sliced(
        [
            ("confirmation", ["back_up", "restore", "publish"]),
            ("copies", ["copy", "publish"]),
            ("stop", ["move", "confirm"]),
        ],
        3,
    ),
)
@pytest.mark.parametrize("is_removed", [True, False][: sized(1, 2)])
def test_the_feed_forks_without_a_rule(
    tmp_path: Path, runner: Any, rule: str, steps: list[str], is_removed: bool
) -> None:
    life = Life(tmp_path, runner)
    life.without = rule if is_removed else ""
    for name in [*steps, "stray"]:
        getattr(life, name)()
    assert life.faults == ({"used sequence"} if is_removed else set())
