"""A phone's browser at a host's site, which it reaches as the host's reverse proxy would."""

import html
import re
from typing import Any

import httpx
from launcher import SITE_PORT
from ports import reserve_port
from replay import Machine, Peer, browser_at, until

DOMAIN = "street.example"
ORIGIN = f"https://{DOMAIN}"
ADDRESS = f"--domain {DOMAIN} --behind-proxy --listen-port {SITE_PORT}"
"""The options of ``lichen host start``."""


def reserve_site_port(machine: Machine) -> None:
    """Choose the port on which a host listens, if it starts from now on."""
    machine.environment["RELEASED_SITE_PORT"] = str(machine.enter_context(reserve_port()))


def wait_for_site(host: Peer) -> None:
    until(lambda: host.call("lichen.hosting")["site"]["isOpen"])


def start_host(machine: Machine, home: str) -> Peer:
    reserve_site_port(machine)
    host = machine.enter_context(machine.peer(home))
    wait_for_site(host)
    return host


class Phone:
    """A browser without JavaScript. ``cookie`` has the form of the request header."""

    def __init__(self, machine: Machine, cookie: str = "") -> None:
        self._cookies = dict(pair.split("=", 1) for pair in cookie.split("; ") if pair)
        proxied = f"http://127.0.0.1:{machine.environment['RELEASED_SITE_PORT']}"
        self._browser = machine.enter_context(browser_at(proxied))

    @property
    def cookie(self) -> str:
        return "; ".join(f"{name}={value}" for name, value in self._cookies.items())

    def request(
        self, method: str, link: str, headers: dict[str, str] | None = None, **body: Any
    ) -> httpx.Response:
        """Send one request to a link or a path of the site."""
        path = link.removeprefix(ORIGIN)
        assert re.match("/(?!/)", path), f"{link} leads to another site"
        own = {"host": DOMAIN, "origin": ORIGIN, "cookie": self.cookie}
        response = self._browser.request(method, path, headers=own | (headers or {}), **body)
        for header in response.headers.get_list("set-cookie"):
            name, _, value = header.partition(";")[0].partition("=")
            self._cookies[name] = value
        return response

    def open(self, link: str, form: dict[str, str] | None = None) -> httpx.Response:
        """Open a link or a path of the site, or send a form to it. Redirects are followed."""
        response = self.request("GET" if form is None else "POST", link, data=form)
        return self.open(response.headers["location"]) if response.is_redirect else response

    def read(self, link: str, form: dict[str, str] | None = None) -> str:
        """Return the text of a page, which must be no error."""
        response = self.open(link, form)
        text = " ".join(html.unescape(re.sub("<[^>]*>", " ", response.text)).split())
        assert response.is_success, (response.status_code, text)
        return text

    def wait_for(self, path: str, text: str) -> None:
        """Open a page until it has a text. A member's peer may still be starting or syncing."""
        until(lambda: text in self.open(path).text)

    def hidden_fields(self, link: str) -> dict[str, str]:
        fields = re.findall(r'type="hidden" name="(\w+)" value="([^"]*)"', self.open(link).text)
        return {name: html.unescape(value) for name, value in fields}

    def ask_to_join(self, link: str, name: str) -> str:
        """Send the form of a poster's page; return the text of the next page."""
        return self.read(link, self.hidden_fields(link) | {"name": name, "note": "Number 7"})


def request_of(steward: Peer, circle: str, name: str) -> dict[str, str]:
    """Wait for somebody's request by poster."""

    def find() -> list[dict[str, str]]:
        return [
            request
            for request in steward.call("poster.requests", circle)
            if request["name"] == name
        ]

    (request,) = until(find)
    return request
