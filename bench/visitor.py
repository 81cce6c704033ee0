"""An HTTP client for the web app, with one keep-alive connection and one session."""

import http.client
import time
from collections.abc import Sequence
from contextlib import closing
from typing import Self
from urllib.parse import urlencode, urlsplit

import msgspec

VISIT_S_MAX = 120
LIVE_PATH = "/live?stream=bench"
"""The stream of live updates. Its name need only be unique within a session."""


class Visited(msgspec.Struct, frozen=True):
    """A response. ``ms`` is the time from the request to its last byte."""

    body: bytes
    ms: float


class Visitor:
    """Asks for pages one after the other."""

    def __init__(self, url: str) -> None:
        """``url`` is a sign-in link, or the root of pages that need none."""
        parts = urlsplit(url)
        assert parts.hostname is not None, "the link is whole"
        self._connection = http.client.HTTPConnection(parts.hostname, parts.port, VISIT_S_MAX)
        self._headers = {"accept-language": "en"}
        self._origin = f"{parts.scheme}://{parts.netloc}"
        self._ask(parts.path or "/")

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_error: object) -> None:
        self._connection.close()

    def get(self, path: str) -> Visited:
        """Request a page that must exist."""
        return self._time(path, None)

    def post(self, path: str, **fields: str) -> Visited:
        """Send a form that is answered with a page."""
        return self._time(path, urlencode(fields))

    def _time(self, path: str, form: str | None) -> Visited:
        began = time.perf_counter()
        status, body = self._ask(path, form)
        ms = (time.perf_counter() - began) * 1000
        if status != 200:
            raise ValueError(f"{path} answered {status}")
        return Visited(body, ms)

    def listen(self, watches: Sequence[str]) -> http.client.HTTPResponse:
        """Open the stream of live updates as a page does, and leave it open."""
        self._connection.request("GET", LIVE_PATH, headers=self._headers)
        events = self._connection.getresponse()
        events.readline()  # the first ping: from now on the stream takes watches
        address = self._connection.host, self._connection.port
        with closing(http.client.HTTPConnection(*address, VISIT_S_MAX)) as second:
            sent = {"origin": self._origin, "content-type": "application/json"}
            body = msgspec.json.encode({"watches": watches})
            second.request("POST", LIVE_PATH, body, self._headers | sent)
            status = second.getresponse().status
        if status != 204:
            raise ValueError(f"{LIVE_PATH} answered {status}")
        return events

    def _ask(self, path: str, form: str | None = None) -> tuple[int, bytes]:
        if form is None:
            self._connection.request("GET", path, headers=self._headers)
        else:
            sent = {"origin": self._origin, "content-type": "application/x-www-form-urlencoded"}
            self._connection.request("POST", path, form, self._headers | sent)
        answer = self._connection.getresponse()
        body = answer.read()
        if cookie := answer.headers.get("set-cookie"):
            self._headers["cookie"] = cookie.partition(";")[0]
        return answer.status, body
