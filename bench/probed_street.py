"""A copy of a prepared street, which is hosted under ``probe.py``."""

import shutil
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from multiprocessing.connection import Client
from pathlib import Path
from typing import Any, Self

import httpx
import psutil
import street_folder
from figures import cpu_s, dirtied_bytes, written_bytes
from lichen_peer import LichenPeer
from peers import wait_until
from street_history import POLL, name_of

from street import ONE_CORE, QUIET_S, QUIET_SHARE, SERVING, WAIT_S_MAX, Site


class ProbedPeer(LichenPeer):
    """Lichen, started through ``probe.py``."""

    python_options: Sequence[str] = ()

    def start(self) -> Self:
        """Start it, and connect to its probe."""
        self._socket.unlink(missing_ok=True)
        super().start()
        self._local().endless()  # a large host can be busy for minutes
        self._probe = Client(str(self._socket))
        return self

    def stop(self) -> None:
        """Stop it, and give it time to close hundreds of peers."""
        if self._process is not None:
            self._hang_up()
            self._process.popen.terminate()
            self._process.popen.wait(WAIT_S_MAX)
        super().stop()

    def probe(self, method: str) -> Any:
        """Return the result of a method of ``Probe``."""
        self._probe.send(method)
        try:
            return self._probe.recv()
        except EOFError:
            raise RuntimeError(f"the probe has failed: {self.printed[-3000:]}") from None

    @property
    def _socket(self) -> Path:
        return self.home.with_name("probe")

    def _start_command(self) -> list[str]:
        command = super()._start_command()
        script = Path(__file__).with_name("probe.py")
        index = command.index("-m")
        command[index : index + 2] = [*self.python_options, "-P", str(script), str(self._socket)]
        return command


class ProbedStreet(Site):
    """Turns hosting on and makes a poster. Each ``running`` begins from there."""

    peer: ProbedPeer

    def __init__(self, stack: ExitStack, folder: Path, prepared: Path) -> None:
        peer = ProbedPeer(folder / "host", hops=1, within=ONE_CORE, serving=SERVING)
        super().__init__(stack, folder, peer)
        self.hosted = len([*prepared.glob("hosting/members/*")])
        self.peers = self.hosted + 1
        street_folder.copy(prepared, peer.home)
        peer.start()
        self.finish()
        self.find_circle()
        self.host()
        self.finish()
        peer.stop()
        self._with_poster = peer.home.rename(folder / "with-poster")

    @contextmanager
    def running(self, *python_options: str) -> Iterator[None]:
        """Run the host in a new copy, once it has finished its start."""
        self.peers = self.hosted + 1
        self.peer.python_options = python_options
        street_folder.copy(self._with_poster, self.peer.home)
        try:
            self.peer.start()
            self.finish()
            yield
        finally:
            self.peer.kill()
            shutil.rmtree(self.peer.home)

    def finish(self, quiet_s: float = QUIET_S) -> None:
        """Wait until the process is quiet, and all its peers have indexed all messages."""

        def is_done() -> bool:
            is_quiet = self.load(quiet_s) < QUIET_SHARE and not self._waits_for_machine()
            return is_quiet and self.peer.probe("complete_peers") == self.peers

        wait_until(is_done, WAIT_S_MAX)

    @contextmanager
    def cost(self) -> Iterator[dict[str, float]]:
        """Yield a dict that gets the cost of the block, and of all the work that it causes."""
        used: dict[str, float] = {}
        before = self._counters()
        yield used
        self.finish()
        used |= {name: value - before[name] for name, value in self._counters().items()}

    def sign_in(self, number: int) -> httpx.Client:
        """Return the phone of a member, who has opened Home. They are numbered from 1."""
        link = self.peer.call("lichen.signInMember", {"member": name_of(number)})["link"]
        phone = self._submit(link, {})
        assert shows_poll(phone), "the member is signed in"
        return phone

    def say(self, phone: httpx.Client) -> str:
        """Send a chat message, wait until all have it, and return its text."""
        text = f"Sent at {time.time_ns()}"
        phone.post(f"{self.chat}?part=1", data={"text": text}).raise_for_status()
        self.finish(quiet_s=1)
        return text

    def shows(self, phone: httpx.Client, *texts: str) -> bool:
        """Return whether the chat has these texts."""
        page = phone.get(self.chat).raise_for_status().text
        return all(text in page for text in texts)

    def _waits_for_machine(self) -> bool:
        """Return whether a thread has work: on a busy machine, low use of CPU proves little."""
        try:
            threads = psutil.Process(self.peer.pid).threads()
            states = {psutil.Process(thread.id).status() for thread in threads}
        except psutil.NoSuchProcess:  # a thread has just ended
            return True
        return bool(states & {psutil.STATUS_RUNNING, psutil.STATUS_DISK_SLEEP})

    def _counters(self) -> dict[str, float]:
        pid = self.peer.pid
        loop = next(thread for thread in psutil.Process(pid).threads() if thread.id == pid)
        return {
            "cpu_s": cpu_s(pid),
            "loop_cpu_s": loop.user_time + loop.system_time,
            "written_mb": written_bytes(pid) / 1e6,
            "disk_mb": dirtied_bytes(pid) / 1e6,
        }


def shows_poll(phone: httpx.Client) -> bool:
    """Return whether Home shows the open poll."""
    return POLL in phone.get("/").text
