"""An installed host, and phones that use HTTPS without JavaScript."""

import html
import re
import ssl
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from typing import Any

import httpx
from installation import GIT, WAIT_S_MAX, Computer
from ports import HOST, reserve_port
from public_sites import AUTHORITY, own_address

HOSTS = {
    "0.3.0": f"lichen[hosting] @ {GIT}@b76538dc",
    "0.4.0": f"lichen[hosting] @ {GIT}@a7f43747",
    "0.5.0": f"lichen[hosting] @ {GIT}@f7ebb7a9",
    "0.6.0": f"lichen[hosting] @ {GIT}@f2fa3fa72",
}
"""The releases that can host, and what installs each."""
DOMAIN = "street.example"


def until(find: Callable[[], Any]) -> Any:
    deadline_s = time.monotonic() + WAIT_S_MAX
    while not (outcome := find()):
        if time.monotonic() > deadline_s:
            raise TimeoutError
        time.sleep(0.2)
    return outcome


class Loopback(httpx.HTTPTransport):
    """Reaches the site without a name server."""

    def handle_request(self, request: httpx.Request) -> httpx.Response:
        local = httpx.Request(
            request.method,
            request.url.copy_with(host=HOST),
            headers=request.headers,
            stream=request.stream,
            extensions={**request.extensions, "sni_hostname": request.url.host},
        )
        return super().handle_request(local)


class Phone(httpx.Client):
    def __init__(self, origin: str) -> None:
        context = ssl.create_default_context(cadata=AUTHORITY.cert_pem.bytes().decode())
        super().__init__(
            base_url=origin,
            headers={"origin": origin, "connection": "close"},
            transport=Loopback(verify=context),
            follow_redirects=True,
            trust_env=False,
            timeout=WAIT_S_MAX,
        )

    def open_form(self, link: str, field: str) -> Callable[[str], httpx.Response]:
        """Open a page, and return a function that fills in a field and sends its form."""
        pattern = f'(?s)<form(?:(?!</form>).)*name="{field}".*?</form>'
        form = until(lambda: re.search(pattern, self.get(link).text))[0]
        hidden = re.findall(r'type="hidden" name="([^"]+)" value="([^"]*)"', form)
        fields = {name: html.unescape(value) for name, value in hidden}
        return lambda text: self.post(link, data=fields | {field: text}).raise_for_status()

    def find_chat(self) -> str:
        return until(lambda: re.search(r"/groups/[\w-]{40,}", self.get("/private").text))[0]

    def write(self, text: str) -> None:
        self.open_form(self.find_chat(), "text")(text)

    def wait_for(self, text: str) -> None:
        chat = self.find_chat()
        until(lambda: text in self.get(chat).text)


class Street(ExitStack):
    """A host's computer and the phones of its members."""

    def __init__(self, computer: Computer) -> None:
        super().__init__()
        self._computer = computer
        self._port = self.enter_context(reserve_port())
        self.poster = ""

    def run(self, line: str) -> list[Any]:
        return self._computer.results(*line.split())

    def found(self) -> None:
        """Make the site, the circle and the poster with the commands of 0.3.0."""
        address = own_address(self._computer.folder, DOMAIN, self._port)
        self.run("name me Ana")
        self.run(
            f"host start --domain {address.domain} --certificate {DOMAIN}.pem --interface {HOST}"
        )
        self.run("circle create Lane --private")
        self.run("poster create lane")
        self.poster = self.run("host agree lane")[0]["link"]

    def turn_on_backups(self) -> None:
        words = self.run("identity words --reveal")[0]["words"]
        (self._computer.folder / "words").write_text(" ".join(words))
        (self._computer.folder / "disk").mkdir()
        self.run("identity check --words words")
        self.run("identity backups set disk")

    def ask_to_join(self, name: str) -> Phone:
        phone = self.enter_context(Phone(f"https://{DOMAIN}:{self._port}"))
        phone.open_form(self.poster, "name")(name)
        return phone

    def admit(self, name: str) -> None:
        (request,) = until(
            lambda: [
                request for request in self.run("poster requests lane") if request["name"] == name
            ]
        )
        self.run(f"poster admit lane {request['code']} --share-history")

    def join(self, name: str) -> Phone:
        phone = self.ask_to_join(name)
        self.admit(name)
        return phone

    @contextmanager
    def start(self, version: str) -> Iterator[None]:
        with self._computer.peer("--no-pubs"):
            assert self.run("status")[0]["version"] == version
            until(lambda: self.run("host status")[0]["site"]["isOpen"])
            yield
            self.run("health")
        self.run("fsck --full")
