"""Who may use the web app on the peer's own computer: login links, sessions and feed tokens.

Other users of the machine and any website can connect to 127.0.0.1, so a browser has to sign in. A
program of the same user (``lichen open``) requests a *link*, which works once, for a minute.
``application.py`` exchanges it for a *session*: a random cookie, of which only a digest is stored.

The link is written to a file that only this user can read and that redirects the browser. The
browser is started with that file, so the process list shows a file name and no secret. The cookie's
name contains the start of the peer's id, since cookies ignore ports and several peers may run on
one machine.

A news reader has no session, so the URL of an Atom feed has a *token*. It is derived from the
feed's path and one secret, so a leaked URL exposes only that feed. Replacing the secret revokes all
URLs. The secret and the sessions are settings in ``Local``, this machine's own database.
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
from typing import NamedTuple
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


class _UnusedLink(NamedTuple):
    expires_s: float
    file: Path
    path: str
    """The page that the browser opens once it is signed in."""


class Access:
    """The links and sessions of one peer. ``directory`` is the folder for the links' files."""

    __slots__ = ("_clock_s", "_directory", "_links", "_local", "_sessions", "cookie")

    def __init__(
        self, own: FeedId, local: Local, directory: Path, clock_s: Callable[[], float] = time.time
    ) -> None:
        # After a change of identity the setting has the earlier id, so that browsers stay signed
        # in.
        naming_id = str(local.setting(COOKIE_SETTING) or own)
        self.cookie = f"lichen-{naming_id[1:9].replace('+', '-').replace('/', '_')}"
        """The name of the session cookie. It also begins the names of the links' files."""
        self._local = local
        self._directory = directory
        self._clock_s = clock_s
        self._links: dict[bytes, _UnusedLink] = {}
        """The links by the digests of their tokens, the oldest first."""
        saved_sessions = local.setting(SESSIONS_SETTING)
        last_uses = saved_sessions.items() if isinstance(saved_sessions, dict) else ()
        self._sessions = {
            session: used_day for session, used_day in last_uses if isinstance(used_day, int)
        }
        """The day of each session's last use (see ``_today``), by the digest of its cookie."""
        self._remove_files()  # those of a run that has crashed

    def make_link(self, origin: str, path: str = "/") -> Link:
        """Create a one-time link to the page at ``path``. At the limit, the oldest link ends."""
        self.drop_old_links()
        while len(self._links) >= limits.LINKS_MAX:
            self._drop_link(next(iter(self._links)))
        token = secrets.token_urlsafe(32)
        url = f"{origin}/enter/{token}"
        file = self._directory / f"{self.cookie}-open-{secrets.token_hex(8)}.html"
        self._links[_digest(token)] = _UnusedLink(self._clock_s() + limits.LINK_S_MAX, file, path)
        _write_private(file, _redirect_page(url))
        return Link(url, file)

    def path_of(self, token: str) -> str | None:
        """Return the page that a link leads to, or None if the link is not valid."""
        self.drop_old_links()
        link = self._links.get(_digest(token))
        return None if link is None else link.path

    def use_link(self, token: str, cookie: str | None = None) -> str | None:
        """Consume a link and return a session cookie, or None if the link is not valid.

        ``cookie`` is the one that the browser has sent. If it is valid, it is returned again.
        Otherwise opening Lichen often would use up the limited sessions, and sign other browsers
        out.
        """
        self.drop_old_links()
        if not self._drop_link(_digest(token)):
            return None
        if self.is_session(cookie):
            return cookie
        new_cookie = secrets.token_urlsafe(32)
        while len(self._sessions) >= limits.SESSIONS_MAX:
            del self._sessions[min(self._sessions, key=lambda session: self._sessions[session])]
        self._sessions[_digest(new_cookie).hex()] = self._today()
        self._save()
        return new_cookie

    def is_session(self, cookie: str | None) -> bool:
        """Return whether a cookie belongs to a session, and mark it as used today."""
        if not cookie:
            return False
        session = _digest(cookie).hex()
        used_day = self._sessions.get(session)
        today = self._today()
        if used_day is None or today - used_day > limits.SESSION_DAYS:
            return False
        # Only the day is recorded, so a session is written once a day and not at each request.
        if used_day != today:
            self._sessions[session] = today
            self._save()
        return True

    def end_session(self, cookie: str | None) -> None:
        """Sign out one browser."""
        if cookie and self._sessions.pop(_digest(cookie).hex(), None) is not None:
            self._save()

    def end_others(self, cookie: str | None) -> int:
        """Sign out all browsers except the one with this cookie, and return their number."""
        own_session = _digest(cookie or "").hex()
        ended = [session for session in self._sessions if session != own_session]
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
        expired = [digest for digest, link in self._links.items() if link.expires_s <= now]
        for digest in expired:
            self._drop_link(digest)

    def _today(self) -> int:
        """Return the number of days since 1970."""
        return int(self._clock_s() // DAY_S)

    def _save(self) -> None:
        """Forget the expired sessions, and store the others, so that they survive a restart."""
        oldest_day = self._today() - limits.SESSION_DAYS
        self._sessions = {
            session: used_day
            for session, used_day in self._sessions.items()
            if used_day >= oldest_day
        }
        self._local.set_setting(SESSIONS_SETTING, dict(self._sessions))

    def _drop_link(self, digest: bytes) -> bool:
        """Delete a link and its file, and return whether the link existed."""
        link = self._links.pop(digest, None)
        if link is not None:
            remove_file(link.file)
        return link is not None

    def _remove_files(self) -> None:
        # Several peers may share the folder, so only files with this peer's prefix are deleted.
        for file in self._directory.glob(f"{self.cookie}-open-*.html"):
            remove_file(file)


def folder_for_browsers(private: Path) -> Path:
    """Return the folder for link files: the peer's folder ``private`` if every browser can read it.

    A browser installed as a snap can read the home folder, but no path with a hidden component, and
    it has its own /tmp. So the home folder itself is used if ``private`` is out of its reach,
    provided that this user owns it and may write to it.
    """
    try:
        home = Path.home().resolve()
        folder = private.resolve()
        if folder.is_relative_to(home) and "/." not in f"/{folder.relative_to(home).as_posix()}":
            return private
        is_ours = home.is_dir() and is_own(home)
    except OSError, RuntimeError:
        return private  # a service may have no home
    return home if is_ours and os.access(home, os.W_OK) else private


def _digest(secret: str) -> bytes:
    # Looking up by digest leaks nothing about the secret through timing.
    return hashlib.sha256(secret.encode("utf-8", "replace")).digest()


def _write_private(file: Path, text: str) -> None:
    with create_file(file) as stream:
        stream.write(text.encode())


def _redirect_page(url: str) -> str:
    quoted = html.escape(url)
    return (
        '<!doctype html><meta charset="utf-8"><title>Lichen</title>'
        f'<meta http-equiv="refresh" content="0;url={quoted}"><a href="{quoted}">Lichen</a>\n'
    )


FEEDS_SETTING = "web_feed_secret"
"""The setting with the secret from which the tokens of feeds are derived."""


def feed_url(local: Local, origin: str, path: str) -> str:
    """Return the absolute address of a feed with its token. ``path`` is written as in a link.

    The token covers the path without its query. The secret is created on first use.
    """
    secret = local.setting(FEEDS_SETTING)
    if not isinstance(secret, str):
        secret = secrets.token_urlsafe(32)
        local.set_setting(FEEDS_SETTING, secret, is_durable=True)
    path_only, has_query, _ = path.partition("?")
    return (
        f"{origin}{path}{'&' if has_query else '?'}token={_feed_token(secret, unquote(path_only))}"
    )


def opens_feed(local: Local, path: str, token: str) -> bool:
    """Return whether a token is valid for the feed at a decoded path."""
    secret = local.setting(FEEDS_SETTING)
    # ``compare_digest`` raises for a text that is not ASCII.
    if not isinstance(secret, str) or not token.isascii():
        return False
    return hmac.compare_digest(token, _feed_token(secret, path))


async def revoke_feeds(local: Local) -> None:
    """Revoke all feed URLs, and return once the new secret is on disk."""
    secret = secrets.token_urlsafe(32)
    await asyncio.wrap_future(local.set_setting(FEEDS_SETTING, secret, is_durable=True))


def _feed_token(secret: str, path: str) -> str:
    return hmac.digest(secret.encode(), path.encode("utf-8", "replace"), "sha256")[:16].hex()


def count_sessions(local: Local) -> int:
    """Return how many browsers are signed in on this computer."""
    sessions = local.setting(SESSIONS_SETTING)
    return len(sessions) if isinstance(sessions, dict) else 0
