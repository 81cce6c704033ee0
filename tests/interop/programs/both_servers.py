"""ssb-server and Lichen with the same identity, log and blob, and ssb-client connected to each."""

import json
import shutil
from collections.abc import Iterator, Mapping
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

import same_log
from accounts import Account, Client
from comparison import Call, received
from peers import wait_until


class Servers:
    """Makes a call on both servers."""

    def __init__(self, their_client: Client, our_client: Client) -> None:
        self.theirs = their_client
        self.ours = our_client
        self._late = same_log.late_feed()
        self._times = {client: _times_of(client) for client in (their_client, our_client)}
        assert list(self._times[their_client]) == list(self._times[our_client])

    def answers(self, call: Call) -> tuple[dict[str, Any], dict[str, Any]]:
        """Return what ssb-server and what Lichen answered."""
        values = [self._sign(content) for content in call.arriving]
        request = call.asked | {"then": [*(["add", value] for value in values), *call.then]}
        try:
            return self._ask(self.theirs, request, call), self._ask(self.ours, request, call)
        finally:
            if values:
                self._add_missing()
            if request["then"] or call.changes:
                wait_until_indexed(self.theirs)

    def _ask(self, client: Client, request: dict[str, Any], call: Call) -> Any:
        answer = client.ask(_replaced(request, self._times[client]))
        if request["then"] or call.changes:
            self._times[client] = _times_of(client)
        with_time_names = _replaced(
            answer, {time: name for name, time in self._times[client].items()}
        )
        text = json.dumps(with_time_names).replace(str(client.account.home), "HOME")
        return json.loads(text.replace(f"127.0.0.1:{client.account.port}", "127.0.0.1:PORT"))

    def _sign(self, content: object) -> Any:
        claimed = same_log.BEGAN_MS + 1000 * (100 + len(self._late.messages))
        return json.loads(self._late.add(content, claimed).data)

    def _add_missing(self) -> None:
        """Keep the logs equal after a call that failed before its messages arrived."""
        for client in self._times:
            held = _times_of(client)
            for message in self._late.messages:
                if received(message.key) not in held:
                    client.call("add", json.loads(message.data))
            self._times[client] = _times_of(client)


@contextmanager
def both_servers(folder: Path) -> Iterator[Servers]:
    """Start both, and end them."""
    with (
        closing(Account(folder / "js", same_log.SECRET)) as js,
        closing(Account(folder / "lichen", same_log.SECRET)) as lichen,
    ):
        their_client = fill_ssb_server(js)
        (lichen.folder / "flume").mkdir()
        shutil.copy(js.folder / "flume" / "log.offset", lichen.folder / "flume")
        shutil.copytree(js.folder / "blobs", lichen.folder / "blobs")
        yield Servers(their_client, take_over(lichen, "--home", lichen.folder))


def fill_ssb_server(account: Account) -> Client:
    """Start ssb-server, and give it the log and the blob."""
    account.start_ssb_server()
    wait_until((account.folder / "socket").exists)
    client = on_socket(account)  # on TCP each answer of ssb-server waits 40 ms
    for value in same_log.VALUES.values():
        client.call("add", value)
    client.call("blobs.add", send=[same_log.BLOB_TEXT])
    wait_until_indexed(client)
    wait_until(lambda: client.call("blobs.ls"))  # ssb-server answers before the file is written
    return client


def on_socket(account: Account) -> Client:
    """Connect ssb-client to ``~/.ssb/socket``."""
    return Client(account, f"unix:{account.folder / 'socket'}~noauth:{same_log.ME[1:-8]}")


def take_over(account: Account, *arguments: str | Path) -> Client:
    """Start Lichen on the folder that ssb-server left, and allow it to publish."""
    account.start_lichen("--as-ssb-server", *arguments)
    client = Client(account)
    client.call("lichen.liftGuard")
    wait_until(lambda: not client.call("status")["unaudited"])
    return client


def wait_until_indexed(client: Client) -> None:
    """Wait until the views of ssb-server have all of its log."""
    wait_until(lambda: client.call("status")["sync"]["sync"], every_s=0.01)


def _times_of(client: Client) -> dict[str, float]:
    return {
        received(message["key"]): message["timestamp"] for message in client.call("createLogStream")
    }


def _replaced(value: Any, table: Mapping[Any, Any]) -> Any:
    if isinstance(value, dict):
        if value.keys() == {"id", "size", "ts"}:
            return value  # the time of a blob's file may be the millisecond of a message
        return {name: _replaced(member, table) for name, member in value.items()}
    if isinstance(value, list | tuple):
        return [_replaced(member, table) for member in value]
    return table.get(value, value)
