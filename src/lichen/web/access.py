"""One-time login links, the session cookies that they are exchanged for, and tokens of feeds.

A program of the same user (``lichen open``) requests a link, which works once, for a minute. The
link is written to a file that only this user can read and that redirects the browser, so the
process list shows a file name and no secret. The file is placed where a browser installed as a snap
can read it. The cookie's name contains the peer's short id, since cookies ignore ports and several
peers may run on one machine. Only a digest of the cookie is stored.

The token in the URL of an Atom feed is derived from its path and one secret, so a leaked URL
exposes only that feed. Replacing the secret revokes all URLs.
"""

import asyncio
import hashlib
import hmac
import html
import os
import secrets
import time
from collections.abc import Callable
from pathlib import Path
from urllib.parse import unquote

import msgspec

from lichen.feed.message import FeedId
from lichen.node.runtime.home import COOKIE_SETTING, SESSIONS_SETTING
from lichen.store.local import Local
from lichen.system.files import create_file, remove_file
from lichen.system.permissions import is_own
from lichen.web import limits
from lichen.words.words import DAY_S


class Link(msgspec.Struct, frozen=True):
    """A one-time login link. ``file`` redirects a browser to it."""

    url: str
    file: Path


class Access:
    """The links and sessions of one peer."""

    __slots__ = ("_clock_s", "_directory", "_links", "_local", "_sessions", "cookie")

    def __init__(
        self, own: FeedId, local: Local, directory: Path, clock_s: Callable[[], float] = time.time
    ) -> None:
        named = str(local.setting(COOKIE_SETTING) or own)
        self.cookie = f"lichen-{named[1:9].replace('+', '-').replace('/', '_')}"
        self._local = local
        self._directory = directory
        self._clock_s = clock_s
        self._links: dict[bytes, tuple[float, Path, str]] = {}
        saved = local.setting(SESSIONS_SETTING)
        days = saved.items() if isinstance(saved, dict) else ()
        self._sessions = {session: day for session, day in days if isinstance(day, int)}
        self._remove_files()

    def make_link(self, origin: str, path: str = "/") -> Link:
        """Create a one-time link that leads to a page of this peer."""
        self.drop_old_links()
        while len(self._links) >= limits.LINKS_MAX:
            self._drop_link(next(iter(self._links)))
        token = secrets.token_urlsafe(32)
        url = f"{origin}/enter/{token}"
        file = self._directory / f"{self.cookie}-open-{secrets.token_hex(8)}.html"
        self._links[_digest(token)] = (self._clock_s() + limits.LINK_S_MAX, file, path)
        _write_private(file, _redirect_page(url))
        return Link(url, file)

    def path_of(self, token: str) -> str | None:
        """Return the page that a link leads to, or None if the link is not valid."""
        self.drop_old_links()
        link = self._links.get(_digest(token))
        return None if link is None else link[2]

    def use_link(self, token: str, cookie: str | None = None) -> str | None:
        """Consume a link and return a session cookie, or None if the link is not valid.

        A browser that has a session keeps it, so that opening Lichen often signs out no other.
        """
        self.drop_old_links()
        if not self._drop_link(_digest(token)):
            return None
        if self.is_session(cookie):
            return cookie
        value = secrets.token_urlsafe(32)
        while len(self._sessions) >= limits.SESSIONS_MAX:
            del self._sessions[min(self._sessions, key=lambda each: self._sessions[each])]
        self._sessions[_digest(value).hex()] = self._today()
        self._save()
        return value

    def is_session(self, value: str | None) -> bool:
        """Return whether a cookie belongs to a session, and mark it as used today."""
        if not value:
            return False
        session = _digest(value).hex()
        used = self._sessions.get(session)
        today = self._today()
        if used is None or today - used > limits.SESSION_DAYS:
            return False
        if used != today:
            self._sessions[session] = today
            self._save()
        return True

    def end_session(self, value: str | None) -> None:
        """Sign out one browser."""
        if value and self._sessions.pop(_digest(value).hex(), None) is not None:
            self._save()

    def end_others(self, value: str | None) -> int:
        """Sign out all other browsers, and return their number."""
        kept = _digest(value or "").hex()
        ended = [session for session in self._sessions if session != kept]
        for session in ended:
            del self._sessions[session]
        self._save()
        return len(ended)

    def close(self) -> None:
        """Delete the unused links and their files."""
        self._links.clear()
        self._remove_files()

    def drop_old_links(self) -> None:
        """Delete the expired links and their files."""
        now = self._clock_s()
        for digest in [each for each, (until, *_) in self._links.items() if until <= now]:
            self._drop_link(digest)

    def _today(self) -> int:
        return int(self._clock_s() // DAY_S)

    def _save(self) -> None:
        oldest = self._today() - limits.SESSION_DAYS
        self._sessions = {each: used for each, used in self._sessions.items() if used >= oldest}
        self._local.set_setting(SESSIONS_SETTING, dict(self._sessions))

    def _drop_link(self, digest: bytes) -> bool:
        link = self._links.pop(digest, None)
        if link is not None:
            remove_file(link[1])
        return link is not None

    def _remove_files(self) -> None:
        # Several peers may share the folder.
        for file in self._directory.glob(f"{self.cookie}-open-*.html"):
            remove_file(file)


def folder_for_browsers(private: Path) -> Path:
    """Return the folder for link files: ``private`` if every browser can read it.

    A browser installed as a snap can read the home folder, but no path with a hidden component, and
    it has its own /tmp. So the home folder itself is used if ``private`` is out of its reach.
    """
    try:
        home = Path.home().resolve()
        place = private.resolve()
        if place.is_relative_to(home) and "/." not in f"/{place.relative_to(home).as_posix()}":
            return private
        is_ours = home.is_dir() and is_own(home)
    except OSError, RuntimeError:
        return private  # a service may have no home
    return home if is_ours and os.access(home, os.W_OK) else private


def _digest(secret: str) -> bytes:
    # Looking up by digest leaks nothing about the secret through timing.
    return hashlib.sha256(secret.encode("utf-8", "replace")).digest()


def _write_private(file: Path, text: str) -> None:
    with create_file(file) as opened:
        opened.write(text.encode())


def _redirect_page(url: str) -> str:
    quoted = html.escape(url)
    return (
        '<!doctype html><meta charset="utf-8"><title>Lichen</title>'
        f'<meta http-equiv="refresh" content="0;url={quoted}"><a href="{quoted}">Lichen</a>\n'
    )


FEEDS_SETTING = "web_feed_secret"


def feed_url(local: Local, origin: str, path: str) -> str:
    """Return the absolute address of a feed with its token. ``path`` is written as in a link."""
    secret = local.setting(FEEDS_SETTING)
    if not isinstance(secret, str):
        secret = secrets.token_urlsafe(32)
        local.set_setting(FEEDS_SETTING, secret, is_durable=True)
    bare, has_query, _ = path.partition("?")
    return f"{origin}{path}{'&' if has_query else '?'}token={_feed_token(secret, unquote(bare))}"


def opens_feed(local: Local, path: str, token: str) -> bool:
    """Return whether a token is valid for the feed at a decoded path."""
    secret = local.setting(FEEDS_SETTING)
    if not isinstance(secret, str) or not token.isascii():
        return False
    return hmac.compare_digest(token, _feed_token(secret, path))


async def revoke_feeds(local: Local) -> None:
    """Revoke all feed URLs, durably."""
    secret = secrets.token_urlsafe(32)
    await asyncio.wrap_future(local.set_setting(FEEDS_SETTING, secret, is_durable=True))


def _feed_token(secret: str, path: str) -> str:
    return hmac.digest(secret.encode(), path.encode("utf-8", "replace"), "sha256")[:16].hex()


def count_sessions(local: Local) -> int:
    """Return how many browsers are signed in on this computer."""
    sessions = local.setting(SESSIONS_SETTING)
    return len(sessions) if isinstance(sessions, dict) else 0
